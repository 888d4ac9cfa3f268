import type { standbyProcedures } from "../../../model/procedures/standby.ts";
import type { Handlers } from "../handlers.ts";
import { createToken, pair, unpair } from "./pairing.ts";
import { promote } from "./promote.ts";
import { switchOver } from "./switchover.ts";
import { testStandby } from "./testing.ts";

export const standbyHandlers: Handlers<keyof typeof standbyProcedures> = {
  "standby token": createToken,
  "standby pair": pair,
  "standby test": testStandby,
  "standby promote": promote,
  "standby switchover": switchOver,
  "standby unpair": unpair,
};
