import { lazily } from "../../app/lazily.tsx";
import type { Page } from "../../app/page.ts";
import "./networks.css";

export const page: Page = {
  path: "/networks",
  title: "Networks",
  question: "Which nodes cannot hear each other?",
  View: lazily(() => import("./view.tsx")),
};
