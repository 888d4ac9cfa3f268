import { session } from "../../data/session.ts";
import { OneMachine } from "./OneMachine.tsx";

const cards = [
  { href: "/add/role", title: "A role", text: "A service or program that the cluster keeps running." },
  { href: "/add/node", title: "A node", text: "Join another machine by running one command on it." },
  {
    href: "/add/witness",
    title: "A witness",
    text: "An extra vote that breaks the tie when half of the nodes are down.",
  },
];

export function View() {
  const isOnOneMachine = session.value?.isOnOneMachine === true;
  const offered = cards.filter(({ href }) => !isOnOneMachine || href === "/add/role");
  return (
    <>
      <ul class="cards">
        {offered.map(({ href, title, text }) => (
          <li key={href}>
            <a href={href}>
              <strong>{title}</strong> {text}
            </a>
          </li>
        ))}
      </ul>
      {isOnOneMachine && <OneMachine />}
    </>
  );
}
