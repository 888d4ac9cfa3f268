import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

const MODULE = new URL("../../../src/platform/network/kept-adapters.ts", import.meta.url).href;
const PROGRAM = `
  import { execSync } from "node:child_process";
  import { setTimeout as pause } from "node:timers/promises";
  import { KeptAdapters } from "${MODULE}";
  const kept = new KeptAdapters();
  console.log(kept.read() === kept.read());
  const shown = () => kept.read().map(({ addresses, unrouted = [] }) => addresses + " " + unrouted.length).join();
  for (const change of process.argv.slice(1)) {
    const before = shown();
    execSync(change);
    for (let look = 0; look < 500 && shown() === before; look++) await pause(10);
    console.log(shown());
  }
  kept.forget();
`;
const skip = process.getuid?.() !== 0 && "needs root";

test("adapters are read once, and again after a change of an address, a route or a link", { skip }, () => {
  const changes = [
    "ip link add own up type veth peer name far && ip link set far up && ip address add 10.77.0.1/24 dev own",
    "ip route delete 10.77.0.0/24",
    "ip link set far down",
  ];
  const args = ["--net", process.execPath, "--input-type=module", "--eval", PROGRAM, ...changes];
  assert.equal(execFileSync("unshare", args, { encoding: "utf8" }), "true\n10.77.0.1/24 0\n10.77.0.1/24 1\n\n");
});
