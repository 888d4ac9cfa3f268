import assert from "node:assert/strict";
import type { AddressInfo, Socket } from "node:net";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import type { Plan } from "../../src/model/explanations.ts";
import { Launcher } from "../endtoend/support/launcher.ts";
import { kill } from "../endtoend/support/processes.ts";
import { Sandbox } from "../endtoend/support/sandbox.ts";
import { until } from "../endtoend/support/until.ts";
import { passOn } from "../lab/support/pass-on.ts";
import { openBrowser, Visitor } from "./support/browser.ts";

/** What an administrator does in a week, in a real browser at a real cluster: each errand in at most four clicks. */

const ADDRESS = "127.0.71.1";
/** Compressed. */
const FIRST_PAGE_BYTES_MAX = 60_000;
const sandbox = new Sandbox(ADDRESS);
let cluster: Launcher;
let browser: Browser;
let root: Visitor;

before(async () => {
  [cluster, browser] = await Promise.all([
    Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18710"] }),
    openBrowser(),
  ]);
  // Nobody has to type a token on the machine itself.
  const [link] = /http:\S+#muster-once-\S+/.exec(cluster.output) ?? [""];
  root = await Visitor.open(browser, link);
  await root.reads("Everything is healthy");
  assert.ok(!root.page.url().includes("#"), "the code is not left in the address");
});

after(async () => {
  await browser.close();
  await sandbox.dispose();
});

test("every page can be read and used by everybody, dark and light", async () => {
  const { ownerNode } = await cluster.group("web");
  const paths = [
    "/",
    "/map",
    "/map?as=table",
    "/roles/web",
    `/nodes/${ownerNode}`,
    "/add",
    "/add/role",
    "/add/witness",
  ];
  for (const [position, path] of paths.entries()) {
    await root.page.emulateMedia({ colorScheme: position % 2 === 0 ? "light" : "dark" });
    await root.goto(path);
    await root.accessible();
  }
  assert.deepEqual(root.complaints, []);
});

test("the first page is small, and nothing but its own node may be asked", async () => {
  const context = await browser.newContext({ storageState: await root.page.context().storageState() });
  const page = await context.newPage();
  const files: Promise<number>[] = [];
  page.on("requestfinished", (request) => {
    if (!/\/(v1|elsewhere)/.test(request.url())) files.push(request.sizes().then((sizes) => sizes.responseBodySize));
  });
  const document = await page.goto(new URL("/", root.page.url()).href);
  await page.getByText("Recent events").waitFor();
  const bytes = (await Promise.all(files)).reduce((sum, one) => sum + one, 0);
  assert.ok(bytes > 10_000 && bytes <= FIRST_PAGE_BYTES_MAX, `${bytes} bytes`);
  const policy = (await document!.allHeaders())["content-security-policy"] ?? "";
  for (const rule of ["default-src 'none'", "script-src 'self'", "connect-src 'self'", "frame-ancestors 'none'"])
    assert.ok(policy.includes(rule), policy);
  await context.close();
});

test("why is it there, and what would come of moving it: then it moves", async () => {
  const { ownerNode } = await cluster.group("web");
  await root.errand(async () => {
    await root.click("link", "Map");
    await root.click("link", /^web.*online/);
    await root.reads(`'web' is online on ${ownerNode}.`);
    await root.click("button", /^Move here/);
    await root.confirm("Move", `${ownerNode} → n`);
  });
  const moved = await until("it has moved", async () => {
    const group = await cluster.group("web");
    return group.state === "Online" && group.ownerNode !== ownerNode ? group : null;
  });
  await root.reads(`'web' is online on ${moved.ownerNode}.`);
});

test("free a node for maintenance, and take it back", async () => {
  const { ownerNode: node } = await cluster.group("web");
  await root.errand(async () => {
    await root.click("link", "Map");
    await root.click("link", node!);
    await root.click("button", "Drain");
    await root.confirm("Drain", `${node} → n`);
  });
  await until("it is empty", async () => (await cluster.node(node!)).groups.length === 0);
  await root.reads("No roles run on this node.");
  await root.errand(async () => {
    await root.reads("In maintenance");
    await root.reads("Everything is healthy");
    await root.reads("3 of 3 nodes up");
    await root.click("button", "Resume");
    await root.confirm("Resume", "Preview");
  });
  await until("it is back", async () => (await cluster.node(node!)).state === "Up");
  await root.reads("Everything is healthy");
});

test("is it safe to take a node down? The page says what the cluster would say", async () => {
  const { ownerNode: node } = await cluster.group("web");
  const steps = [{ what: "nodesDown", nodes: [node] }];
  const plan = (await cluster.send("POST", "/v1/what-if", { body: { steps } })) as Plan;
  await root.errand(async () => {
    await root.click("link", "Map");
    await root.click("button", `Pull out ${node}`);
    await root.reads("1 role moves. Everything keeps running.");
  });
  const there = root.page.getByRole("region", { name: plan.groups[0]!.ownerNode!, exact: true });
  await there.getByRole("link", { name: /^web.*online.*would move here/ }).waitFor();
  assert.equal((await cluster.group("web")).ownerNode, node, "nothing was done");
});

test("a role from the form runs; its name leads to it", async () => {
  await root.errand(async () => {
    await root.click("link", "Add");
    await root.click("link", /^A role/);
    await root.page.getByLabel("Name", { exact: true }).fill("night");
    await root.page.getByLabel("Type").selectOption("program");
    await root.page.getByLabel("Command line").fill("sleep 1000");
    await root.reads("muster role create night -- sleep 1000");
    await root.click("button", "Preview");
    await root.reads(/online on n\d/);
    await root.click("button", "Create role");
  });
  await root.page.waitForURL(/\/roles\/night$/);
  await until("it runs", async () => (await cluster.group("night")).state === "Online");
  await root.reads(/'night' is online on/);
});

test("the actions on a role, its resource and a node each show their command, and are done", async () => {
  const becomes = async (state: string): Promise<void> => {
    await until(`it is ${state}`, async () => (await cluster.group("night")).state === state);
    await root.page.locator(".headline").getByText(state.toLowerCase(), { exact: true }).waitFor();
  };
  const [program = ""] = (await cluster.group("night")).resources;
  await root.goto("/roles/night");
  for (const [noun, name] of [
    ["role", "night"],
    ["resource", program],
  ] as const)
    for (const label of ["Stop", "Start", "Restart", "Hold", "Release"]) {
      await root.act(noun, name, label);
      await becomes(label === "Stop" ? "Offline" : "Online");
    }
  await root.act("resource", program, "Fail");
  await root.act("role", "night", "Stop");
  await becomes("Offline");
  await root.act("resource", program, "Delete");
  await root.reads("It has no resources yet.");
  await root.act("role", "night", "Delete");
  await assert.rejects(cluster.group("night"));
  await root.goto("/nodes/n2");
  await root.act("node", "n2", "Pause");
  await root.act("node", "n2", "Resume");
});

test("what the cluster would refuse is said first: an address in use, and further machines", async () => {
  await root.goto("/add/role");
  await root.page.getByLabel("Name", { exact: true }).fill("second");
  await root.page.getByLabel("Type").selectOption("program");
  await root.page.getByLabel("Command line").fill("sleep 1000");
  await root.page.getByLabel("IP address").fill(ADDRESS);
  await root.click("button", "Preview");
  await root.reads(`${ADDRESS} is already in use`);
  for (const path of ["/add", "/add/node", "/add/witness"]) {
    await root.goto(path);
    await root.reads("you cannot add a node or a witness");
    assert.equal(await root.page.locator("main form, main .primary, a[href='/add/node']").count(), 0);
  }
});

test("who may only look is offered nothing else", async () => {
  assert.equal((await cluster.muster("user", "create", "eve", "--access", "read")).exitCode, 0);
  const token = (await cluster.muster("user", "token", "eve")).stdout.trim();
  const eve = await Visitor.open(browser, new URL("/roles/web", root.page.url()).href);
  await eve.page.getByLabel("Your token").fill("wrong");
  await eve.click("button", "Log in");
  await eve.reads(/token is missing, wrong/);
  await eve.page.getByLabel("Your token").fill(token);
  await eve.click("button", "Log in");
  await eve.reads(/'web' is online on/);
  assert.deepEqual(
    await eve.page
      .getByRole("main")
      .getByRole("button", { name: /^(move|stop|restart|start|hold)/i })
      .allTextContents(),
    [],
  );
  await eve.page.context().close();
});

test("a connection that falls silent and is never closed is made again", async (context) => {
  const url = new URL("/map", root.page.url());
  const relay = await passOn({ host: url.hostname, port: 0 }, { host: url.hostname, port: Number(url.port) });
  const page = await root.page.context().newPage();
  context.after(() => page.close().then(() => relay.close()));
  let stream: Socket | undefined;
  relay.on("connection", (socket) =>
    socket.on("data", (request) => {
      if (request.includes("/overview/stream")) stream = socket;
    }),
  );
  // As where the browser reaches no other node.
  await page.route("**/elsewhere.js", (route) => route.abort());
  url.port = String((relay.address() as AddressInfo).port);
  await page.goto(url.href);
  await page.getByRole("link", { name: /^web/ }).waitFor();
  const silent = stream!;
  silent.cork();
  context.after(() => silent.destroy());
  await page.locator("main.old").waitFor();
  await page.locator("main:not(.old)").waitFor();
  assert.equal(page.url(), url.href);
});

test("the node that serves the page hangs: the page says so, is grey, and goes on at another one", async () => {
  await root.goto("/");
  const { port } = new URL(root.page.url());
  const nodes = await cluster.json<{ readonly name: string; readonly information: { readonly processId: number } }[]>(
    "node",
    "list",
  );
  const places = await Promise.all(
    nodes.map(async ({ name, information }) => {
      const made = (await cluster.client(name).send("POST", "/v1/session/link")) as { readonly url: string };
      return { port: new URL(made.url).port, ...information, name };
    }),
  );
  const own = places.find((one) => one.port === port)!;
  kill(own.processId, "SIGSTOP");
  await root.reads(`${own.name} is not responding.`);
  await root.page.locator("main.old").waitFor();
  await root.page.waitForURL((url) => url.port !== port);
  await root.reads(/Node n\d is Down|Something is broken/);
  kill(own.processId, "SIGKILL");
  assert.deepEqual(root.complaints, []);
});
