import type { Member } from "../../../model/identifiers.ts";
import { MEMBER_BYTES, readMember, writeMember } from "../local/frames.ts";
import { lowestOf } from "./hello.ts";
import type { Versions } from "./hello.ts";

/** The first message of a transfer: protocol versions, the caller, the intended recipient, and the cluster. */
export interface Greeting extends Versions {
  readonly from: Member;
  readonly to: Member;
  readonly clusterId: string;
}

const LOWEST_AT = 4;
const FROM_AT = 8;
const TO_AT = FROM_AT + MEMBER_BYTES;
const CLUSTER_AT = TO_AT + MEMBER_BYTES;
export const GREETING_BYTES_MAX = 256;

export function encodeGreeting(greeting: Greeting): Buffer {
  const fixed = Buffer.alloc(CLUSTER_AT);
  fixed.writeUInt32BE(greeting.protocolVersion, 0);
  fixed.writeUInt32BE(lowestOf(greeting), LOWEST_AT);
  writeMember(fixed, FROM_AT, greeting.from);
  writeMember(fixed, TO_AT, greeting.to);
  return Buffer.concat([fixed, Buffer.from(greeting.clusterId)]);
}

/** @returns null when it is not one */
export function decodeGreeting(body: Buffer): Greeting | null {
  if (body.length < CLUSTER_AT || body.length > GREETING_BYTES_MAX) return null;
  return {
    protocolVersion: body.readUInt32BE(0),
    lowestVersion: body.readUInt32BE(LOWEST_AT),
    from: readMember(body, FROM_AT),
    to: readMember(body, TO_AT),
    clusterId: body.toString("utf8", CLUSTER_AT),
  };
}
