import { muster } from "../../model/text/quote.ts";
import type { ProcedureForms } from "./procedures.ts";

export const standbyForms: ProcedureForms = {
  "standby token": {
    label: "Create token",
    isFrequent: true,
    isSlow: false,
    show: ({ token }) =>
      token === ""
        ? {}
        : { text: "Run this at the second site, within an hour:", toCopy: muster`standby pair ${token}` },
  },
  "standby pair": { page: "standby", argument: "token", isFrequent: true },
  "standby test": { isFrequent: true },
  "standby switchover": { label: "Switch over", isFrequent: true, isDestructive: true },
  "standby promote": { isDestructive: true },
  "standby unpair": { isDestructive: true },
};
