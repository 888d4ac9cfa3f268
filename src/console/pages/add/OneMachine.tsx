import { CommandLine } from "../../parts/CommandLine.tsx";

/** Instead of a form that the cluster would refuse at its end. */
export function OneMachine() {
  return (
    <>
      <p>
        This cluster runs on a single machine, so you cannot add a node or a witness. To build a cluster of several
        machines, run this on the first one:
      </p>
      <CommandLine line="muster cluster create --name NAME" />
    </>
  );
}
