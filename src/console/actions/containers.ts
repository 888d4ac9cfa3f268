import type { Filled, Input } from "./action.ts";
import { changed, flag, input, MORE } from "./inputs.ts";
import type { ProcedureForms } from "./procedures.ts";

/** The forms of roles with containers. */

const NAMES = { control: "names", written: "repeated" } as const;

export const publishInput = (): Input =>
  input("publish", "Optional. Ports at the role's address, such as 80:8080 or 53/udp.", {
    ...NAMES,
    label: "Published ports",
  });

export const keepInput = (): Input =>
  input("keep", "Optional. Paths of the container to keep on the disk, besides the image's volumes.", {
    ...NAMES,
    label: "Kept paths",
  });

/** A compose file is pasted, or it is on the node with the files that it needs. */
export function composeInputs({ values }: Pick<Filled, "values">): Input[] {
  return [
    input("compose-content", "Paste it here. If it needs files beside it, give its path under More options.", {
      label: "Compose file",
      field: "composeContent",
      control: "lines",
      option: "compose",
      shownAs: "FILE",
      isRequired: !values["compose"],
    }),
    input("variable", "Optional. NAME=VALUE on each line, as in .env.", {
      label: "Variables",
      field: "variables",
      control: "lines",
      shownAs: "NAME=VALUE",
    }),
    flag("allow-node-access", "Accept that the file asks for paths, devices or privileges of the node.", {
      field: "allowNodeAccess",
    }),
    input("compose", "Instead of pasting it: its path on the node that serves this console.", {
      label: "Path of the compose file",
      group: MORE,
    }),
    input("compose-profile", "Also run the services of these profiles.", { ...NAMES, label: "Profiles", group: MORE }),
  ];
}

/** The value of a variable may have commas, so each has a line. */
export function composeFields(given: Filled["given"]): object {
  return {
    composeContent: given["compose-content"],
    variables: given["variable"]?.split(/\r?\n/).filter((line) => !/^\s*(#|$)/.test(line)),
  };
}

export const containerForms: ProcedureForms = {
  "role set-image": { label: "Change image", inputs: (all) => changed(all, { image: { label: "Image" } }) },
  "role update": {
    label: "Update from compose file",
    inputs(all, request) {
      const own = composeInputs(request);
      return [...own, ...all.filter(({ name }) => !own.some((one) => one.name === name))];
    },
    fields: ({ given }) => composeFields(given),
  },
  "role keep": { label: "Keep a path" },
  "role convert": {
    label: "Convert container",
    inputs: (all) => all.map((one) => (one.name === "publish" ? publishInput() : one)),
  },
};
