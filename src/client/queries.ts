import type { AlertView } from "../model/alerts.ts";
import type { ResourceTypeAnswer } from "../model/calls.ts";
import type { ClusterDocument } from "../model/cluster-document.ts";
import type { Explanation, NodeExplanation, QuorumExplanation, ResourceExplanation } from "../model/explanations.ts";
import type { UserView } from "../model/users.ts";
import type {
  AffinityRuleView,
  ClusterView,
  FaultDomainView,
  GroupSetView,
  GroupView,
  LeaseView,
  NetworkInterfaceView,
  NetworkView,
  NodeInformation,
  NodeView,
  QuorumView,
  ResourceTypeView,
  ResourceView,
} from "../model/views.ts";

/** The cluster as the answering node sees it. */
export type ClusterAnswer = ClusterView & {
  readonly answeredBy: {
    readonly node: string;
    readonly phase: string;
    /** null = it is in an active view. */
    readonly reason: string | null;
    readonly version: string;
  };
};

/** A node, with what its own service says of itself; null = it does not answer. */
export type NodeAnswer = NodeView & { readonly information: NodeInformation | null };

/** What can be asked, declared once: the API's route, the typed client and the reference follow from it. */
export interface Query<Answer = unknown> {
  /** Below /v1; a part with a colon is a name. */
  readonly path: string;
  /** What it answers: "All roles". */
  readonly words: string;
  /** For the compiler alone: there is no such value. */
  readonly Answer?: Answer;
}

const question = <Answer>(path: string, words: string): Query<Answer> => ({ path, words });

/** By noun and verb, as people know them: "role list". */
export const queries = {
  "cluster show": question<ClusterAnswer>("/cluster", "The cluster, and what is not healthy"),
  "cluster export": question<ClusterDocument>(
    "/document",
    "The configuration as a document: what differs from defaults",
  ),
  "node list": question<readonly NodeAnswer[]>("/nodes", "All nodes"),
  "node show": question<NodeAnswer>("/nodes/:node", "One node, with the process ids of its service and monitors"),
  "node why": question<NodeExplanation>("/nodes/:node/why", "Why a node is as it is, and what would change it"),
  "role list": question<readonly GroupView[]>("/groups", "All roles"),
  "role show": question<GroupView>("/groups/:group", "One role"),
  "role why": question<Explanation>("/groups/:group/why", "Why a role is where and how it is"),
  "resource list": question<readonly ResourceView[]>("/resources", "All resources"),
  "resource show": question<ResourceView>("/resources/:resource", "One resource"),
  "resource why": question<ResourceExplanation>("/resources/:resource/why", "Why a resource is as it is"),
  "type list": question<readonly ResourceTypeView[]>("/resource-types", "Resource types and their properties"),
  "type show": question<ResourceTypeAnswer>(
    "/resource-types/:type",
    "One resource type, with how its calls went; also of an OCF agent that no resource has used yet",
  ),
  "agent list": question<readonly string[]>(
    "/agents",
    "The types of the OCF agents that the node that answers has, used or not",
  ),
  "order list": question<readonly GroupSetView[]>("/groupsets", "All orders: what starts after what"),
  "order show": question<GroupSetView>("/groupsets/:set", "One order"),
  "rule list": question<readonly AffinityRuleView[]>("/affinity-rules", "All rules, and whether they are kept"),
  "rule show": question<AffinityRuleView>("/affinity-rules/:rule", "One rule"),
  "site list": question<readonly FaultDomainView[]>("/fault-domains", "All sites, racks and chassis"),
  "site show": question<FaultDomainView>("/fault-domains/:domain", "One site, rack or chassis"),
  "user list": question<readonly UserView[]>("/users", "Who may use the cluster, beside root on its nodes"),
  "user show": question<UserView>("/users/:user", "One user"),
  "alert list": question<readonly AlertView[]>("/alerts", "Where events are sent"),
  "alert show": question<AlertView>("/alerts/:alert", "One alert"),
  "network list": question<readonly NetworkView[]>("/networks", "All networks: subnets that nodes share"),
  "network show": question<NetworkView>("/networks/:network", "One network"),
  "interface list": question<readonly NetworkInterfaceView[]>("/interfaces", "The adapters of all nodes"),
  "quorum show": question<QuorumView>("/quorum", "Which nodes vote, and what can be lost"),
  "quorum why": question<QuorumExplanation>("/quorum/explain", "Why the votes are as they are"),
  "lease show": question<LeaseView>("/lease", "The lease of the node that answers"),
};

export type QueryName = keyof typeof queries;
export type AnswerOf<Name extends QueryName> = (typeof queries)[Name] extends Query<infer Answer> ? Answer : never;
