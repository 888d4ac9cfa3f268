import { lazily } from "../../app/lazily.tsx";
import type { Page } from "../../app/page.ts";

export const page: Page = {
  path: "/nodes/:node",
  title: "Node",
  question: "Is it healthy, and can I take it down?",
  View: lazily(() => import("./view.tsx")),
  isInside: true,
};
