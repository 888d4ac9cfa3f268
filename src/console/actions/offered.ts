import type { SessionView } from "../../model/logins/session.ts";
import type { ConditionView } from "../../model/status/conditions.ts";
import type { Action } from "./action.ts";
import { actions } from "./index.ts";
import type { Kind } from "./kinds.ts";

/** Which actions are offered where. The preview shows whether the cluster would accept one. */

/** The known state of an object or the cluster. An absent field rules out no action. */
export interface Condition {
  readonly state?: string;
  readonly wantedState?: string | undefined;
  readonly conditions?: readonly ConditionView[] | undefined;
  /** The role that it is or belongs to, for operators who may operate some roles only. */
  readonly role?: string;
  /** The node that owns the object. */
  readonly node?: string | null;
  readonly movingTo?: string | null;
  readonly isOnHold?: boolean;
  readonly stopping?: boolean;
  /** A disk is in a pool. */
  readonly isInPool?: boolean;
  /** A disk has copies, a role is a file server, a network carries cluster traffic. */
  readonly isReplicated?: boolean;
  readonly isFileServer?: boolean;
  readonly hasContainers?: boolean;
  /** Of release 0.5.0. */
  readonly hasFormerContainers?: boolean;
  readonly isLink?: boolean;
  readonly hasCheckpoints?: boolean;
  /** A user stands for a group of a realm. */
  readonly isGroup?: boolean;
  /** The witness or domain is configured, or an update run is in progress. */
  readonly exists?: boolean;
}

type Rule = (of: Condition) => boolean;

const isIn =
  (...states: readonly string[]): Rule =>
  ({ state }) =>
    state === undefined || states.includes(state);
const isNotIn =
  (...states: readonly string[]): Rule =>
  ({ state = "" }) =>
    !states.includes(state);

/** By the name of the action, or by its verb for all kinds. */
const RULES: Readonly<Record<string, Rule>> = {
  start: isNotIn("Online"),
  // A role that waits for its start is offline too.
  stop: (of) => isNotIn("Offline")(of) || of.wantedState === "Online",
  restart: isNotIn("Offline"),
  hold: ({ isOnHold }) => isOnHold !== true,
  release: ({ isOnHold }) => isOnHold !== false,
  maintenance: ({ isOnHold }) => isOnHold !== true,
  resume: ({ isOnHold }) => isOnHold !== false,
  "vm wake": ({ conditions = [] }) => conditions.some(({ kind }) => kind === "guestAsleep"),
  "role move": ({ node }) => node !== null,
  "role cancel": ({ movingTo }) => movingTo !== null,
  "role set-image": ({ hasContainers, hasFormerContainers }) => hasContainers === true || hasFormerContainers === true,
  "role update": ({ hasContainers }) => hasContainers === true,
  "role keep": ({ hasContainers }) => hasContainers === true,
  "role convert": ({ hasFormerContainers }) => hasFormerContainers === true,
  "role join-domain": ({ isFileServer }) => isFileServer === true,
  "role leave-domain": ({ isFileServer }) => isFileServer === true,
  "resource rollback": ({ hasCheckpoints }) => hasCheckpoints === true,
  "node drain": isIn("Up"),
  "node check": isNotIn("Down"),
  "node resume": (of) => isIn("Paused")(of) || of.stopping === true,
  "node declare-off": isIn("Down"),
  "node test-watchdog": isIn("Paused"),
  "node replace": isIn("Down"),
  "disk snapshot create": ({ isInPool }) => isInPool !== false,
  "disk snapshot delete": ({ isInPool }) => isInPool !== false,
  "disk verify": ({ isReplicated }) => isReplicated !== false,
  "disk use-copy": ({ isReplicated }) => isReplicated !== false,
  "disk replace": ({ isReplicated }) => isReplicated !== false,
  "network link": ({ isLink }) => isLink !== true,
  "network unlink": ({ isLink }) => isLink !== false,
  "operation cancel": isIn("running"),
  "operation dismiss": isIn("failed"),
  "user token": ({ isGroup }) => isGroup !== true,
  "user password": ({ isGroup }) => isGroup !== true,
  "witness remove": ({ exists }) => exists !== false,
  "cluster leave-domain": ({ exists }) => exists !== false,
  "cluster change-domain-password": ({ exists }) => exists !== false,
  "standby token": isIn("unpaired"),
  "standby pair": isIn("unpaired", "standby", "superseded"),
  "standby test": isIn("standby"),
  "standby switchover": isIn("standby"),
  "standby promote": isIn("standby"),
  "standby unpair": ({ exists }) => exists !== false,
  "update stop": ({ exists }) => exists !== false,
  "update run": ({ exists }) => exists !== true,
  "update scan": ({ exists }) => exists !== true,
  "nlb host start": isIn("stopped", "draining"),
  "nlb host drain": isIn("converged", "default", "converging"),
  "nlb host stop": isIn("converged", "default", "converging", "draining"),
  "nlb host suspend": isNotIn("suspended", "notHeard"),
  "nlb host resume": isIn("suspended"),
};

/** A cluster on one machine can do none of these. */
const NEED_HOSTS = ["node token", "witness set", "standby token", "standby pair"];

/** A virtual machine is a role, with other words for some of its actions. */
export const VM_LABELS: Readonly<Record<string, string>> = {
  "role start": "Start",
  "role stop": "Stop",
  "role move": "Migrate",
  "role restart": "Restart",
  "role cancel": "Cancel migration",
  "role hold": "Hold",
  "role release": "Release",
};

type Who = Pick<SessionView, "access" | "roles" | "isOnOneMachine">;

/** Whether the cluster would let the user do it. @param role the one that it concerns */
export function mayRun(who: Who, { name, isOperation }: Action, role?: string): boolean {
  if (who.isOnOneMachine === true && NEED_HOSTS.includes(name)) return false;
  return who.access === "Full" || (isOperation === true && mayOperate(who, role));
}

/** Whether the user may start, stop and move the role, and open the screen of its guest. */
export function mayOperate({ access, roles }: Who, role?: string): boolean {
  return access === "Full" || (access === "Operate" && (roles === null || role === undefined || roles.includes(role)));
}

function makesSense({ name }: Action, of: Condition): boolean {
  return (RULES[name] ?? RULES[name.slice(name.lastIndexOf(" ") + 1)])?.(of) !== false;
}

/** The actions for objects of a kind: those that make sense for at least one of them. */
export function actionsOn(who: Who, kind: Kind, all: readonly Condition[]): Action[] {
  return [...actions.values()].filter(
    (action) =>
      (action.kind === kind || (kind === "vm" && action.name in VM_LABELS)) &&
      (action.subjects === "many" || (action.subjects === "one" && all.length === 1)) &&
      all.every(({ role }) => mayRun(who, action, role)) &&
      all.some((of) => makesSense(action, of)),
  );
}

/** The actions that create something of these kinds, or concern all of it. */
export function actionsOf(who: Who, kinds: readonly Kind[], of: Condition = {}): Action[] {
  return [...actions.values()].filter(
    (action) =>
      kinds.includes(action.kind) && action.subjects === "none" && mayRun(who, action) && makesSense(action, of),
  );
}

export function labelOn(kind: Kind, { name, label }: Action): string {
  return (kind === "vm" ? VM_LABELS[name] : undefined) ?? label;
}
