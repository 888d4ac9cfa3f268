import { createHmac, timingSafeEqual } from "node:crypto";
import { readFileSync } from "node:fs";

/**
 * What a role's program shows on its node's public socket, to use the keys of its role. It is derived from the node's
 * key, so it means nothing on another node, and lasts through a rotation.
 */

const FORM = /^muster-keys\.(.+)\.[\w-]{43}$/;

export class KeyPasses {
  readonly #keyFile: () => string;
  #key: Buffer | null = null;

  /** @param keyFile of the node's private key */
  constructor(keyFile: () => string) {
    this.#keyFile = keyFile;
  }

  of(resource: string): string {
    this.#key ??= readFileSync(this.#keyFile());
    const proof = createHmac("sha256", this.#key).update(`muster keys ${resource}`).digest("base64url");
    return `muster-keys.${resource}.${proof}`;
  }

  /** @returns the id of the resource that it was given to; null = it is no pass of this node */
  resourceOf(pass: string): string | null {
    const [, resource] = FORM.exec(pass) ?? [];
    if (resource === undefined) return null;
    const [given, right] = [pass, this.of(resource)].map((one) => Buffer.from(one));
    return given!.length === right!.length && timingSafeEqual(given!, right!) ? resource : null;
  }
}
