/**
 * Four nouns differ between the API and the command line. Operation IDs, the client libraries and the change stream
 * use the API noun, which never changes. The command line accepts it as a hidden alias.
 */
const CLI_NOUNS = new Map([
  ["rule", "affinity"],
  ["order", "start-order"],
  ["type", "resource-type"],
  ["database", "kv"],
]);
const API_NOUNS = new Map([...CLI_NOUNS].map(([api, cli]) => [cli, api]));

/** Maintenance is `drain` and `hold`. The API keeps the verbs of Windows. */
const CLI_COMMANDS = new Map([
  ["disk maintenance", "disk hold"],
  ["disk resume", "disk release"],
  ["volume maintenance", "volume drain"],
]);
const API_COMMANDS = new Map([...CLI_COMMANDS].map(([api, cli]) => [cli, api]));

/** The command-line spelling of a noun or command: "rule create" becomes "affinity create". */
export function cliName(name: string): string {
  return CLI_COMMANDS.get(name) ?? name.replace(/^\S+/, (noun) => CLI_NOUNS.get(noun) ?? noun);
}

/** The API spelling of a noun or command: "affinity create" becomes "rule create". */
export function apiName(name: string): string {
  return API_COMMANDS.get(name) ?? name.replace(/^\S+/, (noun) => API_NOUNS.get(noun) ?? noun);
}
