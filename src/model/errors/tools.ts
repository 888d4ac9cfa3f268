import type { ErrorDefinition } from "./definition.ts";

/** Errors of CIM-XML and WS-Management requests. */
export const toolErrors = {
  MUSTER_CIM_NAMESPACE_NOT_FOUND: {
    httpStatus: 404,
    exitCode: 105,
    message: "There is no namespace '{name}' here.",
    next: "Namespaces: {known}.",
  },
  MUSTER_CIM_CLASS_NOT_FOUND: {
    httpStatus: 404,
    exitCode: 105,
    message: "There is no class '{name}' in {namespace}.",
    next: "Perhaps you mean {known}.",
  },
  MUSTER_CIM_METHOD_NOT_FOUND: {
    httpStatus: 404,
    exitCode: 105,
    message: "{class} has no method '{name}'.",
    next: "Methods: {known}.",
  },
  MUSTER_CIM_OBJECT_NOT_FOUND: {
    httpStatus: 404,
    exitCode: 105,
    message: "There is no {class} with {keys}.",
    next: "List all {class} to see their keys.",
  },
  MUSTER_CIM_EMPTY: {
    httpStatus: 400,
    exitCode: 2,
    message: "{field} is empty. Nothing was changed.",
    next:
      "Some tools send a string as empty if it has a comma or an & in it. With wbemcli, write &#44; for a comma and " +
      "&amp; for an &. To empty a string on purpose, send no value or one space.",
  },
  MUSTER_CIM_MISSING: {
    httpStatus: 400,
    exitCode: 2,
    message: "{field} is missing. Nothing was changed.",
    next: "Check how it is written: some tools leave out what the method does not know. {method} takes {known}.",
  },
  MUSTER_CIM_NOT_SUPPORTED: {
    httpStatus: 400,
    exitCode: 2,
    message: "{what} is not possible here.",
    next: "{instead}",
  },
  MUSTER_CIM_QUERY: {
    httpStatus: 400,
    exitCode: 2,
    message: "The query is not understood: {problem}.",
    next: "Write it as: select * from MSCluster_ResourceGroup where State = 2",
  },
  MUSTER_CIM_CONTEXT: {
    httpStatus: 500,
    exitCode: 1,
    message: "This enumeration is complete, or expired after {seconds} s without a read.",
    next: "Ask for it again.",
  },
  MUSTER_CIM_NOTHING_NEW: {
    httpStatus: 504,
    exitCode: 1,
    message: "Nothing happened within {seconds} s.",
    next: "Ask again: the subscription is still active.",
  },
  MUSTER_CIM_QUERY_LANGUAGE: {
    httpStatus: 400,
    exitCode: 2,
    message: "Queries in {language} are not understood.",
    next: "Use WQL.",
  },
} as const satisfies Record<string, ErrorDefinition>;
