import { lazily } from "../../app/lazily.tsx";
import type { Page } from "../../app/page.ts";
import "./balancing.css";

export const page: Page = {
  path: "/balancing",
  title: "Balancing",
  question: "How is traffic shared, and why is a host getting none?",
  View: lazily(() => import("./view.tsx")),
};
