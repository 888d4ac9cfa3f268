import { lazily } from "../../app/lazily.tsx";
import type { Page } from "../../app/page.ts";

export const page: Page = {
  // The last part is the heading.
  path: "/failovers/:id/:role",
  title: "Failover",
  question: "What happened, and where did the time go?",
  View: lazily(() => import("./view.tsx")),
  isInside: true,
};
