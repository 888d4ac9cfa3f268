import { lazily } from "../../app/lazily.tsx";
import type { Page } from "../../app/page.ts";
import "./timeline.css";

export const page: Page = {
  path: "/timeline",
  title: "Timeline",
  question: "What happened at 03:12, and where did the time go?",
  View: lazily(() => import("./view.tsx")),
};
