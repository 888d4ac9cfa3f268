import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { test } from "node:test";
import { Ajv } from "ajv";
import type { AnySchema } from "ajv";
import type { FastifyInstance, RouteOptions } from "fastify";
import { createApi } from "../../../src/api/server.ts";
import { createNlbApi } from "../../../src/nlb/api/server.ts";
import type { NlbFacade } from "../../../src/nlb/host/facade.ts";
import type { ServiceFacade } from "../../../src/service/facade.ts";

/** A node compiles a check at the first request, and takes the schema for right: a wrong one must show here. */

const APIS = {
  "the failover cluster": () => createApi({} as ServiceFacade, { token: "none" }),
  "load balancing": () => createNlbApi({} as NlbFacade, { token: "none" }),
};

for (const [name, create] of Object.entries(APIS))
  test(`every schema of a request to ${name} is valid, and compiles`, async () => {
    const routes: RouteOptions[] = [];
    const listen = (message: unknown): unknown =>
      (message as { fastify: FastifyInstance }).fastify.addHook("onRoute", (route) => void routes.push(route));
    subscribe("fastify.initialization", listen);
    const api = await create();
    unsubscribe("fastify.initialization", listen);
    await api.ready();
    const schemas = Object.values(api.getSchemas()) as AnySchema[];
    const ajv = new Ajv({ schemas, useDefaults: true, addUsedSchema: false });
    assert.ok(routes.length > 10);
    for (const { method, url, schema = {} } of routes)
      for (const part of [schema.body, schema.querystring, schema.params, schema.headers])
        if (part !== undefined) assert.doesNotThrow(() => ajv.compile(part as AnySchema), `${method} ${url}`);
    await api.close();
  });
