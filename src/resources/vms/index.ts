import { vmSpecOf, VIRTUAL_MACHINE } from "../../model/vms/spec.ts";
import { defineResourceType } from "../../monitor/resource-type.ts";
import { builtIn } from "../built-in.ts";
import type { Vm } from "./vm.ts";

/** Virtual Machine (Windows: Virtual Machine resource): a guest on QEMU. Its code is loaded at the first use. */
export const virtualMachine = defineResourceType<Vm>({
  ...builtIn(VIRTUAL_MACHINE),

  validate: (values) => void vmSpecOf(values),
  whyNotHere: async (values, place) => (await import("./why-not-here.ts")).whyNotHere(vmSpecOf(values), place),

  open: async (context) => new (await import("./vm.ts")).Vm(context),
  online: (_context, vm) => vm.start(),
  migration: {
    receive: (_context, vm, receiving) => vm.receive(receiving),
    send: (_context, vm, sending) => vm.send(sending),
    resume: (_context, vm) => vm.resume(),
    save: (_context, vm) => vm.saveOrContinue(),
    isSaved: (_context, vm) => vm.isSaved,
  },
  changed: (_context, vm) => void vm.follow(),
  looksAlive: (_context, vm) => vm.check(false),
  isAlive: (_context, vm) => vm.check(true),
  offline: (_context, vm) => vm.stop(),
  clear: (_context, vm) => vm.clear(),
});
