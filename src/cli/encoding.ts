/**
 * The text of a user's file. Windows PowerShell 5 writes UTF-16, and other editors begin UTF-8 with a byte order mark.
 *
 * @throws Error with a clause if it has another encoding. It quotes nothing, because the file may be a secret
 */
export function decodeText(bytes: Uint8Array): string {
  const mark = Buffer.from(bytes.subarray(0, 2)).toString("hex");
  const encoding = mark === "fffe" ? "utf-16le" : mark === "feff" ? "utf-16be" : "utf-8";
  const advice = "it is not text in UTF-8. Save it as UTF-8";
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    throw new Error(advice, { cause: error });
  }
  // UTF-16 without a mark is valid UTF-8.
  if (text.includes("\0")) throw new Error(advice);
  return text;
}
