import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

/** As with corosync, where `cpg_dispatch` delivers a message and the callback sends the next one. */
const PROGRAM = `
const koffi = require("koffi");
const libc = koffi.load("libc.so.6");
koffi.struct("io_vector", { base: "const void *", bytes: "size_t" });
const writev = libc.func("long writev(int descriptor, io_vector *parts, int count)");
const type = koffi.pointer(koffi.proto("void handler(int signal)"));
const handler = koffi.register(() => void writev(1, { base: Buffer.from("inside"), bytes: 6 }, 1), type);
const { SIGUSR2 } = require("node:os").constants.signals;
libc.func("void *signal(int signal, handler *handler)")(SIGUSR2, handler);
libc.func("int raise(int signal)")(SIGUSR2);`;

test("a callback of a C function that takes only numbers can pass a structure to another", () => {
  const options = { cwd: import.meta.dirname, encoding: "utf8" } as const;
  assert.equal(execFileSync(process.execPath, ["--input-type=commonjs", "--eval", PROGRAM], options), "inside");
});

test("an answer of the kernel is acted on in a process that has nothing else to do", () => {
  const program = `
    import { AddressTable } from "${import.meta.resolve("../../../src/platform/network/addresses.ts")}";
    let idle = 0;
    process.on("beforeExit", () => idle++);
    setTimeout(() => AddressTable.open().then(() => process.stdout.write("idle: " + idle)), 50);`;
  const args = ["--input-type=module", "--eval", program];
  assert.equal(execFileSync(process.execPath, args, { encoding: "utf8" }), "idle: 0");
});
