import type { InputOf } from "../procedures/index.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { HIDDEN } from "../secrets.ts";

/** The property CreatedFrom: those options of `vm create` that leave no trace in the hardware. */

type Origin = Pick<InputOf<"vm create">, "image" | "sshKeys" | "userData" | "networkConfig">;

const ITEM_LENGTH_MAX = 4_096;

/** The files for cloud-init can hold secrets, so it records only that they were given. */
export function originLines({ image, sshKeys = [], userData, networkConfig }: Origin): string[] {
  const keys = sshKeys.flatMap((text) => text.match(/\S.*/g) ?? []).filter((line) => !line.startsWith("#"));
  return [
    ...(image === undefined ? [] : [`image ${image}`]),
    ...keys.map((key) => `ssh-key ${key}`),
    ...(userData === undefined ? [] : ["user-data"]),
    ...(networkConfig === undefined ? [] : ["network-config"]),
  ].filter((line) => line.length <= ITEM_LENGTH_MAX);
}

/** @param values private properties of a Virtual Machine */
export function readOrigin(values: PropertyBag): Origin {
  const lines = (values["CreatedFrom"] ?? []) as readonly string[];
  const all = (key: string): string[] =>
    lines.filter((line) => line.startsWith(`${key} `)).map((line) => line.slice(key.length + 1));
  const given = (key: string): string | undefined => (lines.includes(key) ? HIDDEN : undefined);
  return {
    image: all("image")[0],
    sshKeys: all("ssh-key"),
    userData: given("user-data"),
    networkConfig: given("network-config"),
  };
}
