import assert from "node:assert/strict";
import { test } from "node:test";
import { continueVolumes, valueChanges } from "../../../src/model/containers/changes.ts";
import { readVolumes, volumeDirectory, volumesToKeep, writeVolume } from "../../../src/model/containers/volumes.ts";
import type { Volume } from "../../../src/model/containers/volumes.ts";

type Role = Readonly<Record<string, readonly Volume[]>>;

const at = (target: string, source: string): Volume => ({ target, source, kind: "volume", isReadOnly: false });
const named = (target: string, name: string): Volume => at(target, volumeDirectory(name, name));
const listOf = (role: Role) => Object.entries(role).map(([container, volumes]) => ({ container, volumes }));

/** As `role update` calls it. The result goes through the property's text. */
function update(present: Role, wanted: Role) {
  const { volumes, unused } = continueVolumes(listOf(present), listOf(wanted), (container, { source, target }) =>
    [volumeDirectory(`${container}:${target}`, container), volumeDirectory(target)].includes(source),
  );
  const role: Role = Object.fromEntries([...volumes].map(([name, own]) => [name, readVolumes(own.map(writeVolume))]));
  return { role, unused: unused.map(({ target }) => target) };
}

/** Renames as a start does. @param disk by directory, its data @returns by path, the data that the containers find */
function start(disk: Map<string, string>, role: Role): Record<string, string | undefined> {
  const all = Object.values(role).flat();
  for (const { source, formerly = "" } of all)
    if (!disk.has(source) && disk.has(formerly))
      for (const [name, data] of Array.from(disk))
        if (`${name}/`.startsWith(`${formerly}/`)) disk.set(source + name.slice(formerly.length), data).delete(name);
  return Object.fromEntries(all.map(({ target, source }) => [target, disk.get(source)]));
}

const diskOf = (role: Role) =>
  new Map(Object.values(role).flatMap((own) => own.map(({ source, target }) => [source, `of ${target}`] as const)));

test("a renamed volume, and the volume of a renamed service, keep their data", () => {
  const present = { db: [named("/data", "a")] };
  for (const wanted of [{ db: [named("/data", "b")] }, { store: [named("/data", "b")] }] as Role[]) {
    const { role, unused } = update(present, wanted);
    assert.deepEqual([start(diskOf(present), role), unused], [{ "/data": "of /data" }, []]);
  }
});

test("data survive every sequence of renames, with or without a start in between", () => {
  for (const names of ["bc", "ba", "bb", "bcd", "bca", "bcb", "bab", "bac"])
    for (let starts = 0; starts < 2 ** names.length; starts++) {
      let role: Role = { db: [named("/data", "a")] };
      const disk = diskOf(role);
      for (const [step, name] of names.split("").entries()) {
        role = update(role, { db: [named("/data", name)] }).role;
        if ((starts >> step) & 1) start(disk, role);
      }
      assert.deepEqual(start(disk, role), { "/data": "of /data" }, `${names}, starts ${starts}`);
    }
});

test("a shared volume stays one directory, whichever of its containers has been changed", () => {
  const [before, after] = [[named("/data", "a")], [named("/data", "b")]];
  for (const present of [{ db: before, web: before }, { db: before }] as Role[]) {
    const { role } = update(present, { db: after, web: after });
    for (const name of ["db", "web"]) {
      const disk = diskOf(present);
      for (const [container, own] of Object.entries({ ...present, [name]: role[name]! }).toReversed())
        assert.deepEqual(start(disk, { own }), { "/data": "of /data" }, container);
    }
  }
});

test("a volume that moves to another path takes its data along", () => {
  const present = { db: [named("/a", "a"), named("/b", "b")] };
  const { role } = update(present, { db: [named("/b", "a"), named("/a", "b")] });
  assert.deepEqual(start(diskOf(present), role), { "/a": "of /b", "/b": "of /a" });
});

test("a removed volume is reported, and has its data when it returns", () => {
  const present = { db: [named("/data", "a")] };
  const { role, unused } = update(present, { db: [] });
  assert.deepEqual(unused, ["/data"]);
  assert.deepEqual(start(diskOf(present), update(role, present).role), { "/data": "of /data" });
});

test("a new service gets no data if two removed ones had its path", () => {
  const present = { a: [named("/data", "a")], b: [named("/data", "b")] };
  const { role, unused } = update(present, { c: [named("/data", "c")] });
  assert.deepEqual([start(diskOf(present), role), unused.length], [{ "/data": undefined }, 2]);
});

test("a kept path stays, and a volume that a new image declares in it does not hide its data", () => {
  const present = { web: volumesToKeep([], ["/app"], "web") };
  const { role, unused } = update(present, { web: volumesToKeep([], ["/app/data"], "web") });
  assert.deepEqual([start(diskOf(present), role), unused], [{ "/app": "of /app" }, []]);
});

test("the directories of a converted role keep their data, whatever their names are", () => {
  for (const own of [[at("/a", ".")], [at("/a", "files-of-users")], [at("/a", "www"), at("/b", "www/uploads")]]) {
    const wanted = { web: own.map(({ target }) => named(target, target.slice(1))) };
    const found = start(diskOf({ web: own }), update({ web: own }, wanted).role);
    assert.deepEqual(found, Object.fromEntries(own.map(({ target }) => [target, `of ${target}`])));
  }
});

test("a changed read-only copy replaces the former one", () => {
  const [before, after] = ["0", "1"].map((digit) => ({
    ...at("/conf", `files-${digit.repeat(16)}`),
    isReadOnly: true,
  }));
  const { role, unused } = update({ web: [before!] }, { web: [after!] });
  assert.deepEqual([role["web"], unused], [[{ ...after, formerly: undefined }], []]);
});

test("changes are described without secrets, and what was set by hand stays", () => {
  const present = { Environment: ["PW=old", "TZ=UTC"], Command: "a old", Ports: ["80"], DisposablePaths: ["/a"] };
  const { texts, values, needsRestart } = valueChanges(present, {
    Environment: ["PW=secret:new", "TZ=UTC"],
    Command: "secret:a new",
  });
  assert.deepEqual(texts, ["Command (changed)", "Environment (PW)", "Ports -80"]);
  assert.deepEqual([Object.keys(values), needsRestart], [["Command", "Environment", "Ports"], true]);
});

test("neither the mark of a secret nor StopTimeout causes a restart", () => {
  const changes = valueChanges({ Environment: ["A=1"] }, { Environment: ["A=secret:1"], StopTimeout: 1_000 });
  assert.deepEqual([changes.values, changes.needsRestart], [{ StopTimeout: 1_000 }, false]);
});

test("a path is reported if another one takes its data", () => {
  const both = (name: string): Role => ({ db: [named("/data", name)], web: [named("/www", name)] });
  // A volume that containers share keeps the directory of its former name.
  const { role } = update(both("a"), both("b"));
  const displacedBy = (wanted: Role): string[] =>
    continueVolumes(listOf(role), listOf(wanted), () => false).displaced.map(({ target }) => target);
  assert.deepEqual(displacedBy(both("b")), []);
  assert.deepEqual(displacedBy({ ...both("b"), cache: [named("/cache", "a")] }), ["/data", "/www"]);
});
