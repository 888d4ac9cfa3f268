import { Settings } from "../../forms/Settings.tsx";

export function View() {
  return <Settings choice={{ name: "update set" }} />;
}
