import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import type { SecondFactorOffer } from "../../src/model/logins/second-factors.ts";
import type { PageClient } from "./login-desk.ts";

export const STEP_MS = 30_000;

/** The code that an app shows. It comes from OATH Toolkit, which shares no code with the library under test. */
export function codeOf(secret: string, atWallMs = Date.now()): string {
  const args = ["--totp", "--base32", `--now=@${Math.floor(atWallMs / 1_000)}`, secret];
  return execFileSync("oathtool", args, { encoding: "utf8" }).trim();
}

/** Does what the console's dialog does. @param code of the second factor that is replaced */
export async function setUpSecondFactor(client: PageClient, password: string, code?: string) {
  const { secret } = (await client.send("POST", "/session/second-factor/offer")).json<SecondFactorOffer>();
  const answer = await client.send("POST", "/session/second-factor", {
    secret,
    newCode: codeOf(secret),
    password,
    code,
  });
  assert.equal(answer.statusCode, 200, answer.body);
  return { secret, recoveryCodes: answer.json<string[]>() };
}
