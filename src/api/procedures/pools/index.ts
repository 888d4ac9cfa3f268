import type { poolProcedures } from "../../../model/procedures/pools.ts";
import type { Handlers } from "../handlers.ts";
import { addDevices, createPool } from "./devices.ts";
import { deletePool, eraseVolume, removeDevice } from "./removal.ts";

export const poolHandlers: Handlers<keyof typeof poolProcedures> = {
  "pool create": createPool,
  "pool add-device": addDevices,
  "pool remove-device": removeDevice,
  "pool erase": eraseVolume,
  "pool delete": deletePool,
};
