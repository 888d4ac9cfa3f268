import type { NodeAnswer } from "../../../client/queries.ts";
import type { LeaseView, QuorumView } from "../../../model/views.ts";
import { useAnswer } from "../../data/answers.ts";
import { ask } from "../../data/api.ts";
import type { Refusal } from "../../data/api.ts";
import { useOften } from "../../data/often.ts";
import { session } from "../../data/session.ts";
import { Picture } from "../../parts/Picture.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

/** All nodes are asked for it. */
const LEASE_EVERY_MS = 2_000;

/** A vote that there could be: of a node or of the witness. */
interface Seat {
  readonly name: string;
  readonly vote: number;
  readonly isHere: boolean;
  readonly isWitness: boolean;
  readonly why: string;
}

function seatsOf({ nodes, witness }: QuorumView): Seat[] {
  const seats = nodes.map(({ node, vote, present, reason }) => ({
    name: node,
    vote,
    isHere: present,
    isWitness: false,
    why: reason,
  }));
  if (witness === null) return seats;
  const { vote, state, reason } = witness;
  return [...seats, { name: "witness", vote, isHere: state === "Online", isWitness: true, why: reason }];
}

const columns: readonly Column<Seat>[] = [
  { name: "Voter", value: ({ name }) => name },
  { name: "Vote", value: ({ vote }) => vote },
  { name: "Present", value: ({ isHere }) => (isHere ? "yes" : "no") },
  { name: "Why", value: ({ why }) => why, isMinor: true },
];

/** Votes as seats, what can be lost, and the leases that roles run under. */
export function View() {
  const answer = useAnswer("quorum show", "", ["quorum", "node"]).value;
  if (answer.value === null) return <Waiting of={answer} />;
  const quorum = answer.value;
  const seats = seatsOf(quorum);
  return (
    <>
      <Verdict quorum={quorum} />
      <Picture
        label="Votes"
        find={null}
        table={
          <Table
            name="Votes"
            hasFind={false}
            rows={seats}
            keyOf={({ name }) => name}
            columns={columns}
            empty="No voters."
          />
        }
      >
        <ul class="seats">
          {seats.map((seat) => (
            <SeatView key={seat.name} seat={seat} />
          ))}
        </ul>
        <Majority quorum={quorum} />
      </Picture>
      <ul>
        {quorum.sentences.map((sentence) => (
          <li key={sentence}>{sentence}</li>
        ))}
      </ul>
      {session.value?.access === "Full" &&
        session.value.isOnOneMachine !== true &&
        quorum.witness === null &&
        quorum.nodes.length > 1 &&
        quorum.nodes.length % 2 === 0 && (
          <p>
            With a witness, the cluster can survive losing half of its nodes at once.{" "}
            <a href="/add/witness">Add a witness</a>
          </p>
        )}
      <Leases />
    </>
  );
}

/** What most people want to know, in one line. */
function Verdict({ quorum: { held, needed, survives, known, forced } }: { readonly quorum: QuorumView }) {
  if (known !== null || survives === null || held < needed)
    return <p class="verdict bad">No quorum: no roles can run here.</p>;
  const { oneByOneAtLeast: least, oneByOneAtMost: most, notNodes } = survives;
  const losses = least === most ? `${least}` : `${least} to ${most}`;
  const words =
    most === 0
      ? "The cluster cannot survive another failure."
      : least === 0
        ? `The loss of ${notNodes.join(" or ")} would stop the cluster.`
        : `The cluster can survive ${losses} more ${most === 1 ? "failure" : "failures, one at a time"}.`;
  return (
    <p class={`verdict ${least === 0 ? "warn" : "good"}`}>
      {words}
      {forced && " Quorum was forced."}
    </p>
  );
}

function SeatView({ seat: { name, vote, isHere, isWitness, why } }: { readonly seat: Seat }) {
  const state = vote === 0 ? "without" : isHere ? "held" : "missing";
  const words = { held: "voting", missing: "vote missing", without: "no vote at present" };
  return (
    <li class={`seat ${state} ${isWitness ? "witness" : ""}`} title={why}>
      <span class="vote" aria-hidden="true">
        {vote === 0 ? "–" : isHere ? vote : "×"}
      </span>
      <strong>{name}</strong>
      <span class="quiet">{words[state]}</span>
    </li>
  );
}

/** How many votes are here, and where the majority begins. */
function Majority({ quorum: { votes, held, needed } }: { readonly quorum: QuorumView }) {
  return (
    <p class="majority">
      <span class="votes" aria-hidden="true">
        {Array.from({ length: votes }, (_, at) => (
          <span key={at} class={`${at < held ? "held" : "missing"} ${at + 1 === needed ? "needed" : ""}`} />
        ))}
      </span>
      {held} of {votes} {votes === 1 ? "vote" : "votes"} present, {needed} needed.
    </p>
  );
}

interface Leased {
  readonly nodes: readonly NodeAnswer[];
  /** null = nodes of one machine need none. */
  readonly lease: LeaseView | null;
}

/** Nodes of one machine need no leases: a cluster that has said so is not asked again. */
let hasLease = true;

function readLease(): Promise<LeaseView | null> {
  return ask("lease show").catch((error: Refusal) => {
    hasLease = error.status !== 409;
    return null;
  });
}

async function readLeases(): Promise<Leased> {
  const lease = hasLease ? readLease() : null;
  return { nodes: await ask("node list"), lease: await lease };
}

/** For how long each node may run its roles if it heard nobody from now on. */
function Leases() {
  const answer = useOften(readLeases, LEASE_EVERY_MS).value;
  if (answer.value === null) return null;
  const { nodes, lease } = answer.value;
  const left = nodes.map(({ information }) => information?.permitLeftMs ?? 0);
  const wholeMs = Math.max(1, lease?.permitMs ?? 0, ...left);
  return (
    <section>
      <h2>Leases</h2>
      <p class="quiet">
        A node runs roles only while a majority answers it. Each bar shows how long it could continue if it lost contact
        now.
      </p>
      <ul class="leases">
        {nodes.map(({ name, information }) => (
          <li key={name}>
            <strong>{name}</strong>
            <span class="lease" aria-hidden="true">
              {information !== null && <span style={{ width: `${(100 * information.permitLeftMs) / wholeMs}%` }} />}
            </span>
            <span>{information === null ? "not responding" : leaseText(information.permitLeftMs)}</span>
          </li>
        ))}
      </ul>
      {lease !== null && lease.margin !== null && (
        <p class="quiet">
          Since it started, {lease.node} has renewed its lease {lease.margin.renewals} times, always at least{" "}
          {lease.margin.minimumMs} ms before it expired.
        </p>
      )}
    </section>
  );
}

function leaseText(ms: number): string {
  return ms === 0 ? "expired: cannot run roles" : `${(ms / 1_000).toFixed(1)} s`;
}
