/** The seed of tests that draw random inputs. It is the same in every run; `SEED=n` tries other inputs. */
export const SEED = Number(process.env["SEED"] ?? 1);
