import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { sshArguments } from "../../../src/cli/over-ssh.ts";

test("the arguments of ssh: options, then what cannot be an option, then arguments quoted for a shell", () => {
  assert.deepEqual(
    sshArguments("web2", ["nlb", "join", "-", "--adapter", "eth0.7"], {
      sshOption: ["BatchMode=yes", "Port=22"],
      json: true,
    }),
    [
      "-o",
      "BatchMode=yes",
      "-o",
      "Port=22",
      "--",
      "web2",
      "muster",
      "nlb",
      "join",
      "-",
      "--adapter",
      "eth0.7",
      "--json",
    ],
  );
  const args = ["a b", "it's", "$(reboot)", ";", "", "*", "fd00::7/64"];
  const [, , , ...line] = sshArguments("web2", args, {});
  assert.equal(
    execFileSync("sh", ["-c", `printf '%s\\n' ${line.join(" ")}`], { encoding: "utf8" }),
    `${args.join("\n")}\n`,
  );
});
