import { detectionText } from "../../../model/heartbeat.ts";
import { useAnswer } from "../../data/answers.ts";
import { Settings } from "../../forms/Settings.tsx";
import { Toolbar } from "../../parts/Actions.tsx";
import { Fix } from "../../parts/Fix.tsx";
import { Notice } from "../../parts/Notice.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

export function List() {
  const answer = useAnswer("cluster show", "", { on: ["cluster", "node"] });
  if (answer.value === null) return <Waiting of={answer} />;
  const { hold, stop, upgrade, answeredBy, heartbeat, properties } = answer.value;
  const of = { state: stop === null ? "Online" : "Offline", isOnHold: hold !== null && hold.phase !== "over" };
  return (
    <>
      <Toolbar kinds={["cluster"]} of={of} />
      <p class="quiet">
        Muster {answeredBy.version} on {answeredBy.node}, functional level{" "}
        {String(properties["ClusterFunctionalLevel"])}. {heartbeat && detectionText(heartbeat.inForce.tokenMs)}
      </p>
      {upgrade !== null && (
        <Notice variant="warn">
          <span>{upgrade.text}</span>
          <Fix command={upgrade.command} />
        </Notice>
      )}
      <Settings choice={{ name: "cluster set" }} />
    </>
  );
}
