import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Duplex, duplexPair, Readable } from "node:stream";
import { text as readText } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { withoutControlStrings } from "../../src/cli/terminal-filter.ts";
import { WebSocketStream } from "../../src/client/websocket.ts";
import { matches, sessionsOf } from "../../src/drivers/file-servers/sessions.ts";
import { AgentViolation, GuestAgent } from "../../src/drivers/qemu/guest-agent.ts";
import { CommandRefused } from "../../src/drivers/qemu/json-lines.ts";
import { readDomain } from "../../src/drivers/qemu/libvirt-import.ts";
import { Qmp } from "../../src/drivers/qemu/qmp.ts";
import { MusterError } from "../../src/model/errors.ts";
import { fieldsOf } from "../../src/model/text/untrusted.ts";
import { parseLines, stamped } from "../../src/monitor/runtime/output-lines.ts";
import { lastLineOf } from "../../src/monitor/runtime/role-output.ts";
import { readAptplFile, readListings, restoreLine } from "../../src/resources/iscsi-target/reservation-formats.ts";
import { reasonIn } from "../../src/resources/ocf/agents.ts";
import { parseScriptMessage } from "../../src/resources/script/protocol.ts";
import { ERROR_LINE } from "../../src/resources/vms/qemu-process.ts";
import * as fc from "../support/fast-check.ts";
import { chunkSizes, chunksOf, edited, fuzz, hostileText, hostileValue, mostly } from "../support/fuzz.ts";
import { processorMs } from "../support/processor-time.ts";

/** The parsers of what guests, programs, clients and imported files send. docs/testing.md shows how to run longer. */

/** A process that is blocked for 3 s is killed. */
const PROCESSOR_MS_MAX = 1_000;
const ID = "ID-OF-THE-REQUEST";

function assertPrintable(text: string, lengthMax: number): void {
  assert.doesNotMatch(text, /[\p{Cc}\u202e]/u);
  assert.ok(text.length <= lengthMax, `${text.length} characters`);
}

const jsonOf = (value: unknown): string => JSON.stringify(value) ?? "";

// ---- guests --------------------------------------------------------------------

const result = mostly({ pid: fc.nat(), exited: fc.constant(true), "out-data": fc.base64String() });
const answer = fc.oneof(
  { arbitrary: mostly({ id: fc.constant(ID), return: result }), weight: 3 },
  mostly({ id: fc.constant(ID), error: mostly({ desc: hostileText }) }),
);
const event = mostly({ event: fc.constantFrom("STOP", "BLOCK_IO_ERROR"), data: mostly({ reason: hostileText }) });
const flood = fc.tuple(fc.constantFrom("y\n", "[", "{}\n"), fc.nat(150_000)).map(([one, times]) => one.repeat(times));
const line = (value: fc.Arbitrary<unknown>): fc.Arbitrary<string> => value.map((one) => `${jsonOf(one)}\n`);
const noise = fc.oneof({ arbitrary: line(event), weight: 20 }, { arbitrary: hostileText, weight: 4 }, flood);
const reply = fc.tuple(fc.array(noise, { maxLength: 2 }), line(answer)).map((parts) => parts.flat().join(""));
const replies = fc.tuple(fc.array(reply, { minLength: 1, maxLength: 3 }), chunkSizes);

/** Sends one reply for each request. It disconnects when it has none left, or when a request is left waiting. */
function peer(texts: readonly string[], sizes: readonly number[]): Duplex {
  let count = 0;
  const stream = new Duplex({
    read: () => undefined,
    write(request: Buffer, _encoding, done) {
      const { id } = JSON.parse(String(request)) as { id: string };
      const text = texts[count++] ?? "";
      done();
      for (const chunk of chunksOf(Buffer.from(text.replaceAll(ID, id)), sizes)) this.push(chunk);
      void disconnectIfWaiting(count);
    },
  });
  const disconnectIfWaiting = async (request: number): Promise<void> => {
    do await nextTurn();
    while (stream.readableLength > 0 && stream.listenerCount("data") > 0 && !stream.destroyed);
    await nextTurn();
    if (count === request && stream.listenerCount("data") > 0) stream.destroy();
  };
  return stream;
}

function assertExplained(error: unknown, lengthMax: number): void {
  assert.ok(error instanceof Error);
  const isKnown = error instanceof AgentViolation || error instanceof CommandRefused;
  assert.ok(isKnown || /is closed$|did not answer/.test(error.message), error);
  assertPrintable(error.message, lengthMax);
}

fuzz(
  "guest agent, 100 guests in each case: every request gets a result of the right type, or a short reason",
  10,
  fc.noShrink(fc.array(replies, { minLength: 100, maxLength: 100 })),
  async (guests) => {
    // Together, because each waits before it asks for the status of its program.
    const asked = guests.map(async ([texts, sizes]) => {
      const port = peer(texts, sizes);
      const agent = new GuestAgent(port, (violation) => assertPrintable(violation.message, 100));
      const output = await agent.run("true", []).catch((error: unknown) => (assertExplained(error, 300), ""));
      assert.equal(typeof output, "string");
      assert.equal(typeof (await agent.ping()), "boolean");
      assert.ok(port.destroyed || port.isPaused(), "the port is read although no request waits");
      agent.close();
    });
    await Promise.all(asked);
  },
);

fuzz("QMP: events have a name and fields, and errors a printable reason", 300, replies, async ([texts, sizes]) => {
  const qmp = await Qmp.over(peer([`{"id":"${ID}","return":{}}\n`, ...texts], sizes), 60_000);
  qmp.onEvent((name, data) => assert.ok(typeof name === "string" && typeof data === "object" && data !== null));
  for (const _ of texts) await qmp.execute("query-status").catch((error: unknown) => assertExplained(error, 2_100));
  qmp.close();
});

const sequences = fc.constantFrom("\u001b", "\u001b]", "\u001bP", "\u001b\\", "\u009d", "]", "P", "_", "\u007f");
const consoleBytes = fc
  .array(fc.oneof(sequences, hostileText, fc.uint8Array({ maxLength: 4 })))
  .map((parts) => Buffer.concat(parts.map((part) => Buffer.from(part))));

fuzz(
  "consoles: bytes are relayed as they are, and no control string reaches a terminal",
  500,
  fc.tuple(consoleBytes, chunkSizes),
  async ([bytes, sizes]) => {
    const [near, far] = duplexPair();
    const [server, client] = [new WebSocketStream(near, "server"), new WebSocketStream(far, "client")];
    for (const chunk of chunksOf(bytes, sizes)) server.write(chunk);
    server.end();
    const received: Buffer[] = [];
    await once(
      client.on("data", (chunk: Buffer) => received.push(chunk)),
      "end",
    );
    for (const stream of [server, client]) stream.destroy();
    assert.deepEqual(Buffer.concat(received), bytes);
    const shown = (chunks: Buffer[]): Promise<string> => readText(Readable.from(chunks).pipe(withoutControlStrings()));
    const text = await shown(received);
    // eslint-disable-next-line no-control-regex
    assert.doesNotMatch(text, /\u001b(?:[\]PX^_k]|[^ -~]|$)|[\u0080-\u009f]/);
    assert.equal(text, await shown([bytes]));
  },
);

// ---- programs ------------------------------------------------------------------

const OUTPUTS = [
  "ready\n2026-05-04T01:00:00.000Z INFO ok\n[muster 2026-05-04T02:13:00.000Z n2] process 5\nlast\n",
  'ocf-exit-reason:no space\nqemu-system-x86_64: -device {"id":"d"}: locked\nMUSTER_PROGRESS=half\n',
];
const scriptMessage = mostly({
  kind: fc.constantFrom("hello", "broken", "log", "returned", "threw"),
  key: hostileText,
  problem: hostileText,
  text: hostileText,
  id: fc.nat(),
  value: fc.boolean(),
  entries: fc.subarray(["Open", "IsAlive"]),
});

fuzz(
  "output: a program cannot forge a time or a node, and its reasons are short and printable",
  1_000,
  fc.tuple(edited(OUTPUTS, hostileText, 2_000), chunkSizes, scriptMessage),
  ([text, sizes, sent]) => {
    const AT = Date.UTC(2026, 0, 1);
    const before = { atMs: 0, node: "" };
    const tookMs = processorMs(() => {
      const chunks = chunksOf(Buffer.from(text), sizes);
      const parts = chunks.map((chunk, at) => stamped(chunk, at === 0 || chunks[at - 1]!.at(-1) === 10, "n1", AT));
      for (const one of parseLines(Buffer.concat(parts).toString(), before))
        assert.ok(one.atMs === AT && one.node === "n1", jsonOf(one));
      // As when a file is read from the middle of a line.
      for (const { atMs } of parseLines(text, before)) assert.ok(Number.isFinite(atMs));
      for (const reason of [lastLineOf(text), lastLineOf(text, ERROR_LINE), reasonIn(text)])
        assertPrintable(reason ?? "", 1_000);
    });
    assert.ok(tookMs < PROCESSOR_MS_MAX, `${tookMs} ms`);
    const message = parseScriptMessage(jsonOf(sent));
    if (message?.kind === "log") assert.equal(typeof message.text, "string");
    if (message?.kind === "hello") assert.ok(new Set(message.entries).size <= 2);
    if (message?.kind === "broken" || message?.kind === "threw") assert.equal(typeof message.problem, "string");
  },
);

// ---- clients of storage --------------------------------------------------------

const few = fc.constantFrom("1", "2");
const byId = (entry: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> => fc.dictionary(few, entry, { minKeys: 1 });
const [server_id, mask] = [mostly({ pid: few, vnn: fc.constant("0") }), mostly({ hex: fc.constant("0x00000006") })];
const opens = byId(mostly({ server_id, access_mask: mask, sharemode: mask }));
const smbStatus = mostly({
  sessions: byId(mostly({ server_id, username: hostileText, remote_machine: hostileText })),
  tcons: byId(mostly({ server_id, service: fc.constantFrom("docs", "IPC$"), session_id: few })),
  open_files: byId(mostly({ service_path: fc.constant("/srv"), filename: hostileText, opens })),
});
const INITIATOR = "iqn.2026-01.test:a";
const PORT = `${INITIATOR},i,0x00023d000001`;
const APTPL =
  `PR_REG_START: 0\ninitiator_fabric=iSCSI\ninitiator_node=${INITIATOR}\ninitiator_sid=00023d000001\nsa_res_key=7\n` +
  "res_holder=1\nres_type=05\nres_scope=00\nPR_REG_END: 0\n";
const injected = fc.oneof(hostileText, fc.constantFrom(",tpgt=2", "\nres_holder=1\n", "PR_REG_START", "f".repeat(20)));
const reservations = fc.tuple(edited([APTPL], injected, 20), edited([`iSCSI Node: ${PORT} Key: 0x07\n`], injected, 20));
const RESTORE_LINE = new RegExp(
  String.raw`^initiator_fabric=iSCSI,initiator_node=[^\s,]+,(initiator_sid=[\da-fA-F]+,)?sa_res_key=\d{1,20},` +
    String.raw`res_holder=(0|1,res_type=[135678],res_scope=0),res_all_tg_pt=0,mapped_lun=0,[\w,=]+$`,
);

fuzz(
  "storage clients: sessions have fields of the right types, and reservations can be restored",
  1_000,
  fc.tuple(smbStatus, reservations),
  ([status, [file, list]]) => {
    for (const session of sessionsOf(
      fieldsOf(status),
      () => "/srv",
      () => true,
    )) {
      const { client, user, share, processId, files } = session;
      for (const text of [client, user, share, ...files.map(({ path }) => path)]) assert.equal(typeof text, "string");
      assert.ok(Number.isSafeInteger(processId) && processId > 0);
      assert.ok(matches(session, { client, user, share, file: files[0]?.path }));
    }
    const [holder, type] = [`SPC-3 Reservation: iSCSI Initiator: ${PORT}`, "SPC-3 Reservation Type: Exclusive Access"];
    for (const all of [readAptplFile(file), readListings(list, holder, type), readListings(list, "", "")])
      for (const one of all ?? []) assert.match(restoreLine(one, "target", 0), RESTORE_LINE);
  },
);

// ---- imported XML --------------------------------------------------------------

const XML = readFileSync(new URL("../unit/qemu/domain.xml", import.meta.url), "utf8");
const CHOICES = { uuid: "0b635e92-83a5-4a82-9262-f43755de6485", newMac: () => "52:54:00:00:00:01" };
/** As the API's. */
const XML_LENGTH_MAX = 262_144;
const VALUES = [...XML.matchAll(/(?<==')[^']*|(?<=>)[^<\n]+/g)];
const markup = fc.constantFrom("<a>", "<a/>", "<feature/>", "<!DOCTYPE a [<!ENTITY e 'x'>]>", "&e;", "<![CDATA[", "&");
const xmlValue = fc.oneof(
  fc.constantFrom("", "-1", "8.5", "1e999", "x", "[", "&#10;", "&#155;", "[&#10;", "constructor", "$(id)"),
  hostileValue.map((value) => jsonOf(value).replaceAll(/[<&']/g, "")),
);
/** Stays well-formed, so that it reaches the importer. */
const withValues = fc
  .array(fc.tuple(fc.noBias(fc.constantFrom(...VALUES)), xmlValue, fc.constantFrom(1, 1, 1, 20_000)), { maxLength: 3 })
  .map((changes) =>
    changes
      .toSorted(([a], [b]) => b.index - a.index)
      .reduce(
        (xml, [old, value, times]) =>
          xml.slice(0, old.index) + value.repeat(times) + xml.slice(old.index + old[0].length),
        XML,
      ),
  );

fuzz(
  "libvirt XML: it is read soon, with whole numbers and short notes, or refused",
  1_000,
  fc.oneof(withValues, edited([XML], fc.oneof(markup, hostileText), 20_000)),
  (xml) => {
    const tookMs = processorMs(() => {
      try {
        const { name, spec, losses, changes } = readDomain(xml.slice(0, XML_LENGTH_MAX), CHOICES);
        const notCarried = [...losses.map(({ text }) => text), ...changes];
        const slots = [...spec.disks, ...spec.networks].map(({ slot }) => slot);
        for (const number of [spec.memoryMib, spec.processors, ...slots]) assert.ok(Number.isSafeInteger(number));
        assert.doesNotMatch(name, /[/\p{Cc}]/u);
        assert.ok(notCarried.length <= 200, `${notCarried.length} notes`);
        for (const note of notCarried) assertPrintable(note, 1_000);
      } catch (error) {
        if (!(error instanceof MusterError)) throw error;
      }
    });
    assert.ok(tookMs < PROCESSOR_MS_MAX, `${tookMs} ms`);
  },
);
