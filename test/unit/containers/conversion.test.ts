import assert from "node:assert/strict";
import { test } from "node:test";
import { writePort } from "../../../src/model/containers/ports.ts";
import { nodeAccessOf, readContainer } from "../../../src/model/containers/settings.ts";
import { volumeDirectory } from "../../../src/model/containers/volumes.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { convertContainer } from "../../../src/model/roles/container-conversion.ts";
import { PLAIN_IMAGE } from "./project.ts";

const IMAGE = { ...PLAIN_IMAGE, ports: ["80/tcp", "5432/tcp"], volumes: ["/var/lib/app"] };

function convert(line: string, more: PropertyBag = {}, publish: string[] = []) {
  const former = { Image: IMAGE.pinned, DataDirectory: "/srv/a", CommandLine: `podman run ${line}`, ...more };
  const { values, leftOut, problems } = convertContainer(former, IMAGE, publish);
  const settings = readContainer(values);
  return { ...settings, values, leftOut, problems, published: settings.ports.map(writePort) };
}

test("a role as it was created keeps its directory, arguments and ports, and is confined", () => {
  const line = `--init --volume "%DATA%"/${volumeDirectory("/var/lib/app")}:/var/lib/app %IMAGE% -c 'a b'`;
  const more = { DataDirectory: "/srv/d/container", CurrentDirectory: "/", StopTimeout: 10_000, Port: 80 };
  const { volumes, command, published, values, dataDirectory, problems } = convert(line, more);
  assert.deepEqual(problems, []);
  assert.deepEqual(
    [dataDirectory, volumes.map(({ source, formerly }) => [source, formerly])],
    ["/srv/d/container", [[volumeDirectory("/var/lib/app"), "var/lib/app"]]],
  );
  assert.deepEqual([command, published, nodeAccessOf(values)], [["-c", "a b"], ["80", "5432"], []]);
});

test("options become properties, and access to the node stays visible", () => {
  const options = "-v %DATA%/www:/www:ro -v /srv/ab:/b -e A=1 -u 33 --add-host=db:10.0.0.1 --privileged -w /www";
  const found = convert(`${options} %IMAGE%`, { StopCommand: "true" });
  assert.deepEqual(
    found.volumes.map(({ source, isReadOnly }) => [source, isReadOnly]),
    [
      ["www", true],
      ["/srv/ab", false],
    ],
  );
  assert.deepEqual([found.environment.get("A"), found.user, found.extraHosts], ["1", "33", [["db", "10.0.0.1"]]]);
  assert.deepEqual(found.leftOut, ["StopCommand"]);
  const access = ["the node's user ids", "the node's path /srv/ab", "the option --privileged"];
  assert.deepEqual(nodeAccessOf(found.values), access);
});

test("a volume that would be lost is refused", () => {
  for (const option of ["-v named:/a", "-v /a", "--mount type=bind,src=/a,dst=/a", "--volumes-from other"])
    assert.equal(convert(`${option} %IMAGE%`).problems.length, 1, option);
});

test("an option that would change its meaning is refused", () => {
  for (const option of ["-it", "-m 1g", "-v/a:/b", "-v /a:/b:O", "-e URL=http://%ADDRESS%/"])
    assert.equal(convert(`${option} %IMAGE%`).problems.length, 1, option);
});

test("a port that was private is not published", () => {
  const { published } = convert("--network bridge -p 127.0.0.1:6000:6000 -p %ADDRESS%:8080:80 %IMAGE%");
  assert.deepEqual(published, ["8080:80"]);
});

test("references keep their values", () => {
  const found = convert("-e P=%PORT% -v %DATA%:%DATA% %IMAGE% %DATA%/x %PORT%", { Port: 81 }, ["81:82"]);
  assert.deepEqual([found.environment.get("P"), found.environment.get("PORT")], ["81", "81"]);
  assert.deepEqual([found.command, found.volumes[0]!.target], [["/srv/a/x", "81"], "/srv/a"]);
  assert.equal(convert("%IMAGE%", { Port: 81 }, ["81"]).port, 81);
});
