import { lazily } from "../../app/lazily.tsx";
import type { Page } from "../../app/page.ts";

export const page: Page = {
  path: "/add",
  title: "Add",
  question: "What do you want to add?",
  View: lazily(() => import("./view.tsx")),
  isForFull: true,
};

export const addRole: Page = {
  path: "/add/role",
  title: "New role",
  question: "What should the cluster keep running?",
  View: lazily(() => import("./role.tsx")),
  isInside: true,
};

export const addNode: Page = {
  path: "/add/node",
  title: "New node",
  question: "How do I join another machine?",
  View: lazily(() => import("./node.tsx")),
  isInside: true,
};

export const chooseWitness: Page = {
  path: "/add/witness",
  title: "Witness",
  question: "What breaks the tie when half of the nodes are down?",
  View: lazily(() => import("./witness.tsx")),
  isInside: true,
};
