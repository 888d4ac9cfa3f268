import assert from "node:assert/strict";
import { test } from "node:test";
import { nextCopyStep } from "../../../src/core/index.ts";
import { UNKNOWN_COPIES } from "../../../src/model/storage/disk-ledger.ts";

/** Situations in which the simulator lost writes. */

const [own, peer] = ["n1:a", "n2:b"];
const roles = { role: "Secondary", peerRole: "Secondary" };
const status = { ...roles, connection: "Connected", disk: "UpToDate", peerDisk: "UpToDate", isSuspended: false };
const known = { lineage: 0, own, peer, owner: "n1", status, isAsked: false, hasFailed: false, holdsCopy: false };
const situation = {
  ...known,
  ledger: { ...UNKNOWN_COPIES, lineage: 0 },
  wasDisconnected: true,
  arePromotionsLogged: true,
};

test("after a forced start only a new connection makes the copies complete", () => {
  assert.equal(nextCopyStep({ ...situation, wasDisconnected: false })?.kind, "disconnect");
  assert.equal(nextCopyStep(situation)?.kind, "record");
});

test("a node without its device does not call the copy of its peer complete", () => {
  const ledger = { ...situation.ledger, complete: [own] };
  const diskless = { ...status, disk: "Diskless" };
  assert.equal(nextCopyStep({ ...situation, ledger, status: { ...diskless, role: "Primary" } })?.kind, "attach");
  assert.equal(nextCopyStep({ ...situation, ledger, status: diskless })?.kind, "disconnect");
  assert.equal(nextCopyStep({ ...situation, status: { ...status, peerDisk: "Diskless" } }), null);
});

test("a node without its device does not wait for a struck copy, which may be a frozen Primary", () => {
  const waiting = { ...status, connection: "WFConnection", disk: "Diskless", peerDisk: "Outdated" };
  const stepWith = (complete: string[]) =>
    nextCopyStep({ ...situation, ledger: { ...situation.ledger, complete }, status: waiting })?.kind;
  assert.equal(stepWith([own]), "disconnect");
  assert.equal(stepWith([peer]), "attach");
});

test("a node without its device stays connected to a struck Primary only if that is the owner", () => {
  const ledger = { ...situation.ledger, complete: [own] };
  const seen = { ...situation, ledger, status: { ...status, disk: "Diskless", peerRole: "Primary" } };
  assert.equal(nextCopyStep({ ...seen, owner: "n2" })?.kind, "attach");
  assert.equal(nextCopyStep({ ...seen, owner: "n1" })?.kind, "disconnect");
});
