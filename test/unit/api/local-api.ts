import { createApi } from "../../../src/api/server.ts";
import { createLocalServer } from "../../../src/platform/http/http-server.ts";
import type { ServiceFacade } from "../../../src/service/facade.ts";

/** The API of a facade at a Unix socket, as root of a node asks it. @returns a function that closes it */
export async function serveLocally(facade: ServiceFacade, socket: string): Promise<() => Promise<void>> {
  const api = await createApi(facade, { token: "t" });
  await api.ready();
  const server = createLocalServer(api);
  await new Promise<void>((resolve) => server.listen(socket, resolve));
  return async () => {
    server.close();
    await api.close();
  };
}
