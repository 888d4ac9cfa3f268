import type { VmView } from "../../../model/vms/requests.ts";
import { lazily } from "../../app/lazily.tsx";
import type { PageProps } from "../../app/page.ts";
import { useAnswer } from "../../data/answers.ts";
import { Waiting } from "../../parts/Waiting.tsx";
import { Hardware } from "./Hardware.tsx";

export const Screen = lazily<{ readonly vm: VmView }>(() => import("./Screen.tsx"));

/** The hardware or the screen of a guest, on the page of its role. */
export function GuestTab({ params: { name = "", tab } }: Pick<PageProps, "params">) {
  const answer = useAnswer("vm show", name, { on: ["role", "resource"] });
  if (answer.value === null) return <Waiting of={answer} />;
  return tab === "screen" ? <Screen vm={answer.value} /> : <Hardware vm={answer.value} />;
}
