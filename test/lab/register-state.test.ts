import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { boots, prepareKit } from "../../src/lab/kernel/kit.ts";
import { prepareRegisterLibrary } from "../../src/lab/kernel/register-state.ts";

/** Has the kernel write only the state of x87 and SSE. Any processor with AVX then refuses it, as one with AMX does. */
const SHORTEN = `
#define _GNU_SOURCE
#include <dlfcn.h>
#include <linux/ptrace.h>
#include <sys/uio.h>
static long (*real)(int, int, void *, void *);
__attribute__((constructor)) static void start(void) { real = dlsym(RTLD_NEXT, "ptrace"); }
long ptrace(int request, int process, void *address, struct iovec *data) {
  if (request == PTRACE_SETREGSET) data->iov_len = 576;
  return real(request, process, address, data);
}`;

test("user-mode Linux boots with more register state than it knows only if it has the library", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-registers-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const shorten = join(directory, "shorten.so");
  execFileSync("cc", ["-shared", "-fPIC", "-o", shorten, "-x", "c", "-"], { input: SHORTEN });
  process.env["MUSTER_LAB_KERNEL"] = "uml";
  const { kernel } = await prepareKit();
  assert.equal(await boots(kernel, shorten), false);
  assert.equal(await boots(kernel, `${shorten} ${await prepareRegisterLibrary()}`), true);
});
