import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { createApi } from "../../src/api/server.ts";
import type { Command } from "../../src/model/commands/index.ts";
import type { SessionView } from "../../src/model/logins/session.ts";
import type { ApiServer } from "../../src/platform/http/http-server.ts";
import { sealCommand } from "../../src/service/admission/secret-values.ts";
import { testRealm } from "../../src/service/logins/realms.ts";
import { FacadeOfCore } from "../unit/api/facade.ts";

export const ORIGIN = "https://cluster.example.org:3343";

/** The real API of two nodes on one real core, in this process, so that a test can move the clock. */
export async function openDesk(context: TestContext) {
  const facade = new FacadeOfCore();
  const nodes = await Promise.all([createApi(facade, { token: "root" }), createApi(facade, { token: "root" })]);
  context.after(() => Promise.all(nodes.map((one) => one.close())));
  const now = Date.now.bind(Date);
  let passedMs = 0;
  context.mock.method(Date, "now", () => now() + passedMs);
  let addresses = 0;
  const command = (one: Command) => facade.command(sealCommand(facade.state(), facade.secrets, one));
  return {
    facade,
    nodes,
    command,
    passTime: (ms: number): void => void (passedMs += ms),
    /** By default, each has an address of its own. */
    client: (address = `192.0.2.${++addresses}`) => new PageClient(nodes[0], address),
    test: (realm: string, user?: string) => testRealm(facade, realm, user),
    /** The newest event of the audit log. */
    audited: (): string => facade.written.at(-1) ?? "",
    async addUser(name: string, access: "Read" | "Full", password: string): Promise<void> {
      await command({ verb: "user.create", name, access });
      await this.setPassword(name, password);
    },
    async setPassword(name: string, password: string): Promise<void> {
      const headers = { authorization: "Bearer root" };
      const url = `/v1/users/${name}/password`;
      assert.equal((await nodes[0].inject({ method: "POST", url, headers, payload: { password } })).statusCode, 200);
    },
  };
}

export type Desk = Awaited<ReturnType<typeof openDesk>>;

/** Sends what the login page sends, and keeps cookies. */
export class PageClient {
  node: ApiServer;
  cookies = new Map<string, string>();
  readonly #address: string;

  constructor(node: ApiServer, address: string) {
    this.node = node;
    this.#address = address;
  }

  async send(method: "GET" | "POST" | "DELETE", path: string, payload?: object) {
    const cookie = [...this.cookies].map((pair) => pair.join("=")).join("; ");
    const headers = { "muster-console": "1", origin: ORIGIN, cookie };
    const answer = await this.node.inject({
      method,
      url: `/v1${path}`,
      headers,
      payload,
      remoteAddress: this.#address,
    });
    for (const line of [answer.headers["set-cookie"] ?? []].flat()) {
      assert.ok(line.length < 4_096, "a browser would drop this cookie");
      const [, name = "", value = ""] = /^([^=]+)=([^;]*)/.exec(line)!;
      this.cookies.set(name, value);
    }
    return answer;
  }

  /** @returns the user and the access of the new session, or the code of the error */
  async logIn(name: string, password: string, realm?: string, code?: string): Promise<string> {
    const answer = await this.send("POST", "/login", { name, password, realm, code });
    return answer.statusCode === 200 ? this.who() : answer.json().error.code;
  }

  /** "ada Operate web,shop", or the code of the error. */
  async who(): Promise<string> {
    const answer = await this.send("GET", "/session");
    if (answer.statusCode !== 200) return answer.json().error.code;
    const { user, access, roles } = answer.json<SessionView>();
    return `${user} ${access} ${roles?.toSorted() ?? ""}`.trim();
  }
}
