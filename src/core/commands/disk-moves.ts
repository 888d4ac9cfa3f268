import { invalid } from "../../model/errors.ts";
import { muster } from "../../model/text/quote.ts";
import { diskLine, diskMoveLines, diskMoveOf, vmSpecOf } from "../../model/vms/spec.ts";
import { hasDiskMove } from "../roles/disk-move.ts";
import { requireText } from "../state/resolve.ts";
import { NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

export const diskMoveHandlers = { "diskmove.record": recordDiskMove } satisfies Partial<Handlers>;

/** Only the first commit or abort of a move counts: the same request may arrive late or twice. */
function recordDiskMove({ state }: Configuring, command: CommandOf<"diskmove.record">): Reaction {
  const { action } = command;
  if (!["commit", "abort", "cancel"].includes(action)) throw invalid("action", "commit, abort or cancel is required");
  const reason = requireText(command.reason ?? "", "reason");
  const vm = state.tables.resources.get(requireText(command.resource, "resource"));
  if (vm === undefined || !hasDiskMove(vm)) return NO_REACTION;
  const move = diskMoveOf(vm.privateProperties);
  if ((move?.id ?? "") !== command.id || (move === null && action !== "abort")) return NO_REACTION;
  const { DiskMove: _move, ...values } = vm.privateProperties;
  const disks = move === null ? [] : vmSpecOf(values).disks;
  const from = disks.find(({ name }) => name === move?.to.name);
  const Disks = disks.map((disk) => diskLine(disk === from ? move!.to : disk));
  const change = {
    commit: () => ({ Disks }),
    abort: () => ({}),
    cancel: () => ({ DiskMove: diskMoveLines({ ...move!, isCancelled: true }) }),
  }[action]();
  const resource = { ...vm, privateProperties: { ...values, ...change } };
  state.tables.resources.put(vm.id, resource);
  return (context) => {
    context.touched.add(vm.group);
    if (action === "cancel" || move === null || from === undefined) return null;
    const group = state.tables.groups.get(vm.group)!.name;
    const text =
      action === "commit"
        ? `Disk '${from.name}' of '${group}' is now ${move.to.source}. ${from.source} is out of date.`
        : `Disk '${from.name}' of '${group}' stays ${from.source}, because ${reason}. ${move.to.source} is incomplete.`;
    const event = action === "commit" ? "GuestDiskMoved" : "GuestDiskNotMoved";
    context.event(event, { group, resource: vm.name, text, next: muster`vm show ${group}` });
    return null;
  };
}
