#!/usr/bin/env bash
# npm package s3rver 3.7.1 (a small S3 server, made for tests)
#
# Guess:  a server that does not support conditional writes refuses a PUT with `If-None-Match: *` or `If-Match`.
# Real:   it ignores both headers, answers 200 and overwrites the object.
# Consequence: a lock or a witness in such a store is granted to every node that asks: after a network fault both halves
#         of the cluster run. Write the same name twice before you trust a store.
#
# Seen:
#   PUT by node1, If-None-Match: *: 200
#   PUT by node2, If-None-Match: *: 200
#   PUT by node3, If-Match: "other": 200
#   the lock belongs to node3
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT
npm install --prefix "$T" --cache "$T/cache" --ignore-scripts --no-audit --no-fund --silent \
  s3rver@3.7.1 aws4fetch@1.0.20 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
cat >"$T/test.mjs" <<'TEST'
import { AwsClient } from "aws4fetch";
import S3rver from "s3rver";

const server = new S3rver({
  address: "127.0.0.1",
  port: 0,
  silent: true,
  directory: `${process.env.T}/data`,
  configureBuckets: [{ name: "b" }],
});
const { port } = await server.run();
const client = new AwsClient({ accessKeyId: "S3RVER", secretAccessKey: "S3RVER", service: "s3", region: "us-east-1" });
const lock = `http://127.0.0.1:${port}/b/lock`;
for (const [node, name, value] of [
  ["node1", "If-None-Match", "*"], ["node2", "If-None-Match", "*"], ["node3", "If-Match", '"other"'],
]) {
  const { status } = await client.fetch(lock, { method: "PUT", body: node, headers: { [name]: value } });
  console.log(`PUT by ${node}, ${name}: ${value}: ${status}`);
}
console.log("the lock belongs to", await (await client.fetch(lock)).text());
await server.close();
process.exit();
TEST
T="$T" node "$T/test.mjs" | tee "$T/seen" || exit 2
[ "$(grep -c ': 200$' "$T/seen")" = 3 ] && echo "Still so." && exit 0
echo "Changed." && exit 1
