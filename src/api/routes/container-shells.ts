import * as Type from "typebox";
import { describeResource } from "../../core/index.ts";
import { podmanNameOf } from "../../drivers/containers/run-arguments.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { parseCommandLine } from "../../model/parsing/command-line.ts";
import { muster } from "../../model/text/quote.ts";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { runShell } from "../container-shell.ts";
import { chooseContainer, containerRole, nameOfContainer, requireConverted } from "../procedures/containers/role.ts";
import { NameSchema } from "../schemas/common.ts";
import { handshakeOf, Relayed, roleSockets } from "./web-sockets.ts";

const SHELLS_MAX = 64;

const text = (pattern: string, description: string) => Type.Optional(Type.String({ pattern, description }));
const Query = Type.Object({
  container: Type.Optional(Type.String({ maxLength: 256, description: "Which one, if the role has several." })),
  command: text("^[^\\x00]+$", "The program and its arguments, quoted as for a shell. Default: /bin/sh."),
  terminal: text("^[A-Za-z0-9._+-]{1,64}$", "Gives it a terminal of this type, such as xterm."),
  columns: text("^[0-9]{1,4}$", "The width of the terminal."),
  rows: text("^[0-9]{1,4}$", "The height of the terminal."),
  relayed: Relayed,
});

/** @param token the root token, with which this node relays a shell from the role's node */
export function containerShellRoutes(server: ApiServer, facade: ServiceFacade, token: () => string): void {
  const accept = roleSockets(server, facade, token, { list: "The list of shells", limit: SHELLS_MAX });
  server.get(
    "/groups/:group/shell",
    {
      // A shell reads the container's secrets, and some containers have access to their node.
      config: { needs: "Full" },
      schema: {
        operationId: "roleShell",
        tags: ["role"],
        summary: "A WebSocket that runs a command in a container of the role, on whichever node runs it",
        description:
          "Its bytes are frames: a channel (1 byte), a length (2 bytes, big-endian), and the data. Channel 0 is the " +
          "input, which an empty frame closes, 1 the output, 2 the errors, and 3 the exit code, after which " +
          "the client closes it.",
        params: Type.Object({ group: NameSchema }),
        querystring: Query,
        response: failures,
      },
    },
    async (request, reply) => {
      const head = handshakeOf(request);
      const { query } = request;
      const command = parseCommandLine(query.command ?? "/bin/sh", "command");
      if (!command[0]) throw invalid("command", "it needs a program");
      const { group, container, node } = findContainer(facade, request.params.group, query.container);
      // Arguments may be secrets.
      const args = [group, "--container", nameOfContainer(container), "--", command[0]];
      const what = muster`role shell ${args}`;
      const client = await accept(reply, { head, group, what, resource: container.name, node, path: "shell", query });
      if (client === null) return;
      const { terminal: TERM, columns: COLUMNS = "80", rows: LINES = "24" } = query;
      const terminal = TERM === undefined ? null : { TERM, COLUMNS, LINES };
      await runShell(client, {
        container: podmanNameOf(facade.configuration.clusterId, container.id),
        command,
        terminal,
      });
    },
  );
}

/** A container that is starting may be entered too, to find out why it is not healthy. @throws MusterError */
function findContainer(facade: ServiceFacade, name: string, wanted: string | undefined) {
  const role = containerRole({ state: facade.state(), facade }, name);
  // Podman would not put the command into the control group of such a container.
  requireConverted(role);
  const container = chooseContainer(role, wanted);
  const { state, ownerNode: node } = describeResource(facade.state(), container.name);
  if (state === "Offline" || state === "Failed" || node === null)
    throw new MusterError("MUSTER_RESOURCE_NOT_ONLINE", { name: container.name });
  return { group: role.view.name, container, node };
}
