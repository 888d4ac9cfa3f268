import { lazily } from "../../app/lazily.tsx";
import type { Page } from "../../app/page.ts";
import "./votes.css";

export const page: Page = {
  path: "/votes",
  title: "Votes",
  question: "Does the cluster have quorum, and how many failures can it survive?",
  View: lazily(() => import("./view.tsx")),
};
