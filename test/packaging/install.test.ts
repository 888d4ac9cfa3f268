import assert from "node:assert/strict";
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { after, afterEach, test } from "node:test";
import { version } from "../../src/model/version.ts";
import { Launcher } from "../endtoend/support/launcher.ts";
import { kill } from "../endtoend/support/processes.ts";
import { ROOT, Sandbox } from "../endtoend/support/sandbox.ts";
import type { CommandResult } from "../endtoend/support/sandbox.ts";
import { until } from "../endtoend/support/until.ts";
import { IS_SAMPLE, sampleOf } from "../support/sample.ts";
import type { Sampled } from "../support/sample.ts";
import { git, publishWorkingTree } from "./sources.ts";

/** Installs with npm and its defaults, outside the checkout, and sees a failover of the demo each time. */

const ADDRESS = "127.0.61.1";
const PORT = 18_611;
/** An installation from a git URL includes `npm ci` and a whole build. */
const NPM_LIMIT_MS = 1_800_000;
const CLIENT_BYTES_MAX = 2_000_000;
const NOT_SAMPLED = { skip: IS_SAMPLE && "not in the sample" };

const sandbox = new Sandbox(ADDRESS);
afterEach(() => sandbox.killAll());
after(() => sandbox.dispose());

type Environment = Readonly<Record<string, string>>;

/** What `npm run` has put into the environment is not in a user's. */
for (const name of Object.keys(process.env))
  if (/^(npm_|INIT_CWD$|MUSTER_BUILT$|NODE_COMPILE_CACHE$|NODE$)/.test(name)) delete process.env[name];
const HOST_PATH = process.env["PATH"]!.split(":")
  .filter((directory) => !directory.includes("node_modules"))
  .join(":");
mkdirSync(sandbox.path("home", "bin"));
symlinkSync(process.execPath, sandbox.path("home", "bin", "node"));
const USER: Environment = { PATH: `${sandbox.path("home", "bin")}:${HOST_PATH}` };

function attempt(directory: string, ...[program, ...args]: string[]): Promise<CommandResult> {
  return sandbox.run(program!, args, { environment: USER, currentDirectory: directory, limitMs: NPM_LIMIT_MS });
}

async function run(directory: string, ...command: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await attempt(directory, ...command);
  assert.equal(exitCode, 0, `${command.join(" ")}\n${stdout}${stderr}`);
  return stdout.trim();
}

function once<Value>(make: () => Value): () => Value {
  let made: readonly [Value] | undefined;
  return () => (made ??= [make()])[0];
}

const repository = once(() => publishWorkingTree(sandbox.path("home", "repository")));

function freshClone(): string {
  const clone = mkdtempSync(sandbox.path("home", "clone-"));
  git(clone, "clone", "--quiet", repository(), ".");
  return clone;
}

/** `npm pack` in a clone in which nothing else has run. */
const packed = once(async () => {
  const clone = freshClone();
  const { stdout, stderr } = await attempt(clone, "npm", "pack", "--silent");
  const file = `muster-cluster-${version}.tgz`;
  assert.equal(stdout, `${file}\n`, stderr);
  assert.equal(stderr.match(/build complete/g)?.length, 1, `it builds once:\n${stderr}`);
  return { clone, file: join(clone, file) };
});

const packedClient = once(async () => {
  const { clone } = await packed();
  return join(clone, await run(clone, "npm", "run", "--silent", "build:client"));
});

function newProject(): string {
  const project = mkdtempSync(sandbox.path("home", "project-"));
  writeFileSync(join(project, "package.json"), '{ "type": "module" }\n');
  return project;
}

interface Method extends Sampled {
  readonly source: "the result of npm pack" | "a git URL";
  readonly isGlobal: boolean;
}

/** @returns the command, and a project that can import the package */
async function install({ source, isGlobal }: Method): Promise<{ muster: string; project: string }> {
  const project = newProject();
  const spec = source === "a git URL" ? `git+${repository()}` : (await packed()).file;
  if (!isGlobal) {
    await run(project, "npm", "install", spec);
    return { muster: join(project, "node_modules/.bin/muster"), project };
  }
  const prefix = mkdtempSync(sandbox.path("home", "prefix-"));
  const options = source === "a git URL" ? ["--install-links"] : [];
  await run(project, "npm", "install", "-g", "--prefix", prefix, ...options, spec);
  // Programs do not find global packages. `npm link muster-cluster` makes the same link.
  symlinkSync(join(prefix, "lib/node_modules"), join(project, "node_modules"));
  return { muster: join(prefix, "bin/muster"), project };
}

/** Each `@ts-expect-error` fails if a type has decayed to `any`. */
const CLIENT_PROGRAM = `import { Cluster, MusterError as AutomationError } from "muster-cluster/automation";
import { ClusterClient, MusterError } from "muster-cluster/client";

const client = new ClusterClient({ socket: process.argv[2]! });
const cluster = await Cluster.Open("demo");
const web = cluster.ResourceGroups["web"]!;
// @ts-expect-error there is no such state
void ((await web.State) === "Nowhere");
// @ts-expect-error a role is needed
void (() => client.run("role move", { node: "n2" }));
const owners: (string | null)[] = (await client.ask("role list")).map((role) => role.ownerNode);
const error: unknown = await client.run("role start", { group: "webb" }).catch((thrown: unknown) => thrown);
const code = error instanceof MusterError && error instanceof AutomationError && error.code;
console.log(owners.join(), await (await web.OwnerNode)!.Name, code);
`;
const TYPE_PROGRAM = `import { defineResourceType } from "muster-cluster/resource-type";

// @ts-expect-error a name is needed
void (() => defineResourceType({ online() {} }));
console.log(defineResourceType({ name: "Nothing", online() {} }).name);
`;

/** Compiles a program strictly, with the package's declarations checked too, and runs it. @returns its output */
async function compileAndRun(project: string, source: string, ...args: string[]): Promise<string> {
  writeFileSync(join(project, "use.ts"), source);
  const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules/@types")];
  const options = ["--strict", "--module", "nodenext", "--target", "es2022", ...types];
  await run(project, join(ROOT, "node_modules/.bin/tsc"), ...options, "use.ts");
  return run(project, "node", "use.js", ...args);
}

async function servingNode(): Promise<string> {
  const response = await fetch(`http://${ADDRESS}:${PORT}/`, { signal: AbortSignal.timeout(2_000) });
  return ((await response.json()) as { readonly node: string }).node;
}

/** Runs `muster try`, kills the owner, and has a program in the project ask for the new one. @returns its output */
async function seeFailover(command: readonly string[], directory: string, project?: string) {
  const launcher = await Launcher.start(sandbox, {
    command: [...command, "--address", ADDRESS, "--port", String(PORT), "--no-restart"],
    environment: USER,
    currentDirectory: directory,
  });
  const first = await until("the role answers", servingNode);
  kill((await launcher.node(first)).information!.processId, "SIGKILL");
  const second = await until("another node answers", async () => {
    const serving = await servingNode();
    return serving !== first && serving;
  });
  if (project !== undefined) {
    const socket = join(launcher.directory, "nodes", second, "api.sock");
    const output = await compileAndRun(project, CLIENT_PROGRAM, socket);
    assert.equal(output, `${second} ${second} MUSTER_GROUP_NOT_FOUND`);
  }
  assert.equal(await launcher.interrupt(), 0, launcher.output);
  await until("no process is left", () => sandbox.processes().length === 0);
  return launcher.output;
}

const METHODS: readonly Method[] = [
  { source: "the result of npm pack", isGlobal: false, isSampled: true },
  { source: "the result of npm pack", isGlobal: true },
  { source: "a git URL", isGlobal: false },
  { source: "a git URL", isGlobal: true },
];

function titleOf({ source, isGlobal }: Method): string {
  return `${source} installs ${isGlobal ? "globally" : "into a project"}`;
}

for (const method of sampleOf(METHODS))
  test(titleOf(method), async () => {
    const { muster, project } = await install(method);
    assert.match(await run(project, muster, "--version"), new RegExp(`^${version}\\b`));
    const dist = join(project, "node_modules/muster-cluster/dist");
    for (const file of ["previous-core.cjs", "console/index.html", "docs/index.html"])
      assert.ok(existsSync(join(dist, file)), file);
    assert.equal(await compileAndRun(project, TYPE_PROGRAM), "Nothing");
    const output = await seeFailover([muster, "try"], project, project);
    assert.match(output, method.isGlobal ? /^ +muster status$/m : /^ +npx muster status$/m);
  });

test("the client package is small, brings nothing else, and serves the documented imports", async () => {
  const project = newProject();
  await run(project, "npm", "install", `muster-cluster@file:${await packedClient()}`);
  const modules = join(project, "node_modules");
  assert.deepEqual(readdirSync(modules).sort(), [".package-lock.json", "muster-cluster"]);
  const bytes = globSync("**", { cwd: modules }).reduce((sum, file) => sum + statSync(join(modules, file)).size, 0);
  assert.ok(bytes < CLIENT_BYTES_MAX, `${bytes} bytes`);
  const muster = [join((await packed()).clone, "bin/muster.js"), "try"];
  await seeFailover(["env", "MUSTER_BUILT=1", "node", ...muster], project, project);
});

test("an installation needs no install script, and brings no second Node", NOT_SAMPLED, async () => {
  const project = newProject();
  await run(project, "npm", "install", "--ignore-scripts", (await packed()).file);
  assert.ok(!existsSync(join(project, "node_modules/node")));
  await seeFailover([join(project, "node_modules/.bin/muster"), "try"], project);
});

test("a Node that is too old is named, with the release that is needed", async () => {
  const older = 'data:text/javascript,Object.defineProperty(process.versions, "node", { value: "24.21.0" })';
  const { exitCode, stderr } = await attempt(ROOT, "node", "--import", older, "bin/muster.js", "--version");
  assert.equal(exitCode, 78, stderr);
  const { engines } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  assert.ok(
    stderr.includes(`needs Node ${engines.node.replace(">=", "")} or newer, and ${process.execPath} is`),
    stderr,
  );
});

test("a global installation from a git URL without --install-links names that option", NOT_SAMPLED, async () => {
  const prefix = mkdtempSync(sandbox.path("home", "prefix-"));
  const command = ["npm", "install", "-g", "--prefix", prefix, `git+${repository()}`];
  const { exitCode, stderr } = await attempt(dirname(prefix), ...command);
  assert.equal(exitCode, 1, stderr);
  assert.match(stderr, /npm install -g --install-links/);
  assert.deepEqual(globSync("{bin,lib/node_modules}/*", { cwd: prefix }), []);
});

test("npm ci builds nothing, and npm start runs the sources", NOT_SAMPLED, async () => {
  const clone = freshClone();
  await run(clone, "npm", "ci");
  await seeFailover(["npm", "start", "--"], clone);
  assert.deepEqual(globSync(["dist", "node_modules/.cache/muster-cores"], { cwd: clone }), []);
});
