import * as configuration from "../../../src/drivers/postgresql/configuration.ts";
import * as primary from "../../../src/drivers/postgresql/rules/primary.ts";
import * as standby from "../../../src/drivers/postgresql/rules/standby.ts";
import * as upgrade from "../../../src/drivers/postgresql/rules/upgrade.ts";
import * as ledger from "../../../src/model/replicas/ledger.ts";

/** The code under test. bugs.ts makes weakened copies of it. */
export interface Rules {
  readonly configuration: typeof configuration;
  readonly ledger: typeof ledger;
  readonly primary: typeof primary;
  readonly standby: typeof standby;
  readonly upgrade: typeof upgrade;
  /** A copy keeps its name when it is rewound or copied. */
  readonly keepsId?: true;
  /** A standby is sent to the oldest primary that still waits for it. */
  readonly followsOldest?: true;
}

export const REAL_RULES: Rules = { configuration, ledger, primary, standby, upgrade };
