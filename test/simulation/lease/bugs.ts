/** Deliberate bugs: each leaves a sentence of the protocol out, in the world around the code, never in the code. */
export const BUGS = [
  "echo after ACCEPT",
  "echo under old terms",
  "confirm before evidence",
  "pointed slot armed",
  "lastEcho stored after sending",
  "takeover wait counted from ACCEPT",
  "evidence under the new W only",
  "no joint rule",
  "no takeover wait",
  "a left-out incarnation returns",
  "the holder uses a longer L when it appends",
  "the echoer uses a shorter H at once",
  "the echoer waits only for the short permit",
  "the record tells no former token",
  "the former token is forgotten at once",
  "an accepted view ends a claim",
  "an active view ends a claim",
  "a confirmation is no echo",
  "a claim outlives its weights",
  "a promised program is not frozen",
] as const;
export type Bug = (typeof BUGS)[number];
