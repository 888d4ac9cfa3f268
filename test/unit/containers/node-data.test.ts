import assert from "node:assert/strict";
import { test } from "node:test";
import { writeNodeData } from "../../../src/model/containers/node-data.ts";
import { checkCommand } from "../../../src/service/admission/command-check.ts";
import { Driver } from "../core/driver.ts";

test("a node is not removed while it alone has a container's data", () => {
  const driver = Driver.started();
  driver.do({ verb: "group.create", name: "shop" });
  const privateProperties = { Image: `example.org/shop@sha256:${"1".repeat(64)}` };
  driver.do({ verb: "resource.create", group: "shop", name: "app", type: "Container", privateProperties });
  const data = { id: "0123456789abcdef", version: 1, node: 2, nodeName: "its former name", isStopped: true };
  driver.do({ verb: "core.record", memos: [[driver.state.resourceIdNamed("app")!, writeNodeData(data, ["/srv"])]] });
  const remove = (node: string) =>
    checkCommand(driver.state, { verb: "node.evict", node, force: true }, { isGated: true });
  remove("node1");
  assert.throws(() => remove("node2"), /Only node2 has what 'app' has written to \/srv/);
  driver.do({ verb: "resource.set", resource: "app", privateProperties: { DisposablePaths: ["/srv"] } });
  remove("node2");
});
