import { FolderOpen } from "lucide-preact";
import type { FileServerView } from "../../../model/file-servers/settings.ts";
import { useAnswer } from "../../data/answers.ts";
import type { Answered } from "../../data/answers.ts";
import { Empty } from "../../parts/Empty.tsx";

/** Polls the file servers, because the change feed does not report when a server has applied a change. */
export function useFileServers(): Answered<readonly FileServerView[]> {
  return useAnswer("share list", "", { on: ["resource", "role"], everyMs: 2_000 });
}

export function NoServer() {
  const next = { name: "role create", values: { template: "file-server" }, label: "Create file server" };
  return (
    <Empty icon={FolderOpen} title="No file server yet" next={next}>
      A file server is a role with a cluster disk and an address. It serves SMB and NFS shares.
    </Empty>
  );
}
