import { EventTable } from "../../parts/Events.tsx";

export function View() {
  return <EventTable />;
}
