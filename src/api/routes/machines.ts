import type { FastifyRequest } from "fastify";
import * as Type from "typebox";
import { failures } from "../../http/answers.ts";
import type { ApiServer } from "../../http/http-server.ts";
import { choice, closed } from "../../http/schemas.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { changeMachine, deleteMachine } from "../machines/change.ts";
import { createMachine } from "../machines/create.ts";
import { changeSnapshot, listSnapshots, resizeDisk } from "../machines/disks.ts";
import { exportMachine, importMachine } from "../machines/libvirt.ts";
import { MachineWork } from "../machines/work.ts";
import { NameSchema, responses } from "../schemas/common.ts";
import { DiskSizeSchema, MachineChangeSchema } from "../schemas/machines.ts";
import { MachineImportSchema, NewMachineSchema } from "../schemas/machines.ts";

/** These name paths of the nodes and start programs there, so all but the export need full access. */

const BODY_BYTES_MAX = 1024 ** 2;
const flag = Type.Optional(choice(["true", "false"]));
const params = Type.Object({ group: NameSchema });
const ofSnapshot = Type.Object({ group: NameSchema, snapshot: Type.String() });

/** The options of a route that changes a machine. */
function changing<More extends object>(operationId: string, summary: string, more: More) {
  const response = responses("vmOutcome");
  const schema = { operationId, summary, tags: ["vm"], querystring: Type.Object({ dryRun: flag }), response };
  return { config: { needs: "Full" }, bodyLimit: BODY_BYTES_MAX, schema: { ...schema, ...more } } as const;
}

export function machineRoutes(server: ApiServer, facade: ServiceFacade): void {
  const work = (request: FastifyRequest): MachineWork => new MachineWork(facade, request);
  server.post(
    "/machines",
    changing("vmCreate", "Create a virtual machine with its disks and its role; it stays off", {
      body: NewMachineSchema,
    }),
    async (request) => await createMachine(work(request), request.body),
  );
  server.patch(
    "/machines/:group",
    changing("vmSet", "Change the hardware of a virtual machine", { params, body: MachineChangeSchema }),
    async (request) => await changeMachine(work(request), request.params.group, request.body),
  );
  server.delete(
    "/machines/:group",
    changing("vmDelete", "Delete a virtual machine that is off", {
      params,
      querystring: Type.Object({ dryRun: flag, deleteFiles: flag }),
    }),
    async (request) => {
      const { deleteFiles } = request.query as { readonly deleteFiles?: string };
      return await deleteMachine(work(request), request.params.group, deleteFiles === "true");
    },
  );
  server.post(
    "/machines/:group/resize",
    changing("vmResize", "Grow a disk of a virtual machine", {
      params,
      body: Type.Object({ disk: Type.Optional(Type.String()), sizeBytes: DiskSizeSchema }, closed),
    }),
    async (request) => await resizeDisk(work(request), request.params.group, request.body.sizeBytes, request.body.disk),
  );
  snapshotRoutes(server, work);
  libvirtRoutes(server, work);
}

function libvirtRoutes(server: ApiServer, work: (request: FastifyRequest) => MachineWork): void {
  server.post(
    "/machine-imports",
    changing("vmImport", "Make a virtual machine of a stopped libvirt domain", { body: MachineImportSchema }),
    async (request) => await importMachine(work(request), request.body),
  );
  server.get(
    "/machines/:group/libvirt",
    {
      schema: {
        operationId: "vmExport",
        tags: ["vm"],
        summary: "The hardware of a virtual machine as libvirt's domain XML",
        params,
        response: { 200: Type.Object({ xml: Type.String() }), ...failures },
      },
    },
    async (request) => ({ xml: await exportMachine(work(request), request.params.group) }),
  );
}

function snapshotRoutes(server: ApiServer, work: (request: FastifyRequest) => MachineWork): void {
  server.get(
    "/machines/:group/snapshots",
    {
      config: { needs: "Full" },
      schema: {
        operationId: "vmSnapshotList",
        tags: ["vm"],
        summary: "The snapshots of a virtual machine, oldest first",
        params,
        response: responses("vmSnapshots"),
      },
    },
    async (request) => await listSnapshots(work(request), request.params.group),
  );
  for (const [action, method, path, id, summary] of [
    ["create", "put", "", "vmSnapshotCreate", "Take a snapshot of the disks of a virtual machine"],
    ["delete", "delete", "", "vmSnapshotDelete", "Delete a snapshot"],
    ["revert", "post", "/revert", "vmSnapshotRevert", "Return the disks of a stopped machine to a snapshot"],
  ] as const)
    server[method](
      `/machines/:group/snapshots/:snapshot${path}`,
      changing(id, summary, { params: ofSnapshot }),
      async (request) => await changeSnapshot(work(request), request.params.group, action, request.params.snapshot),
    );
}
