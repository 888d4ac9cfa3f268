import { lazily } from "../../app/lazily.tsx";
import type { Page } from "../../app/page.ts";

export const page: Page = {
  path: "/map",
  title: "Map",
  question: "Where is everything, and what if a node fails?",
  View: lazily(() => import("./view.tsx")),
};
