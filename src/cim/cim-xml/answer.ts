import { MusterError } from "../../model/errors.ts";
import { escapeXml } from "../../platform/xml/writer.ts";
import type { Provider } from "../core/provider.ts";
import { describe, statusOf } from "../core/status.ts";
import { readCall } from "./decode.ts";
import type { Call } from "./decode.ts";
import { returnedXml } from "./encode.ts";
import { operations } from "./operations.ts";

/**
 * Answers a request in CIM-XML. What goes wrong is an answer too: clients show its text, and nothing of one that is no
 * success of HTTP.
 *
 * @param host the name by which the client knows this server
 * @returns the answer in pieces, in order
 */
export async function answerCimXml(provider: Provider, read: () => string, host: string): Promise<Iterable<string>> {
  let call: Call | null = null;
  let text = "";
  try {
    call = readCall((text = read()));
    return call.isIntrinsic ? await intrinsic(provider, call, host) : [await extrinsic(provider, call)];
  } catch (error) {
    const known = MusterError.from(error);
    const found = `<ERROR CODE="${statusOf(known)}" DESCRIPTION="${escapeXml(describe(known))}"></ERROR>`;
    return [around(call ?? guess(text), found)];
  }
}

async function intrinsic(provider: Provider, call: Call, host: string): Promise<Iterable<string>> {
  const operation = Object.hasOwn(operations, call.name) ? operations[call.name] : undefined;
  if (operation === undefined)
    throw new MusterError("MUSTER_CIM_NOT_SUPPORTED", {
      what: `The operation '${call.name.slice(0, 100)}'`,
      instead: `Operations: ${Object.keys(operations).join(", ")}.`,
    });
  const pieces = await operation({ provider, namespace: provider.namespace(call.namespace), host, call });
  return pieces === null ? [around(call, "")] : inReturnValue(call, pieces);
}

function* inReturnValue(call: Call, pieces: Iterable<string>): Iterable<string> {
  const [before, after] = around(call, "<IRETURNVALUE>\n</IRETURNVALUE>").split("\n");
  yield before!;
  yield* pieces;
  yield after!;
}

async function extrinsic(provider: Provider, call: Call): Promise<string> {
  const namespace = provider.namespace(call.namespace);
  const target = call.target ?? { className: "", keys: [] };
  return around(call, returnedXml(await provider.invoke(namespace, target, call.name, call.arguments)));
}

type Named = Pick<Call, "id" | "name" | "isIntrinsic">;

function around({ id, name, isIntrinsic }: Named, inside: string): string {
  const element = isIntrinsic ? "IMETHODRESPONSE" : "METHODRESPONSE";
  return (
    '<?xml version="1.0" encoding="utf-8"?><CIM CIMVERSION="2.0" DTDVERSION="2.0">' +
    `<MESSAGE ID="${oneLine(id)}" PROTOCOLVERSION="1.0"><SIMPLERSP><${element} NAME="${oneLine(name)}">` +
    `${inside}</${element}></SIMPLERSP></MESSAGE></CIM>`
  );
}

function oneLine(text: string): string {
  return escapeXml(text.replace(/\s+/g, " "));
}

/** A client looks for the answer to what it called, also when that could not be read. */
function guess(text: string): Named {
  const call = /<(I?)METHODCALL\s[^>]{0,200}?NAME="(\w{1,100})"/.exec(text);
  const id = /<MESSAGE\s[^>]{0,200}?ID="(\w{1,100})"/.exec(text);
  return { id: id?.[1] ?? "", name: call?.[2] ?? "Unknown", isIntrinsic: call === null || call[1] === "I" };
}
