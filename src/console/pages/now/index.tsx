import { lazily } from "../../app/lazily.tsx";
import type { Page } from "../../app/page.ts";

export const page: Page = {
  path: "/",
  title: "Now",
  question: "What is wrong, and how do I fix it?",
  View: lazily(() => import("./view.tsx")),
};
