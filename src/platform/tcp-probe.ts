import { connect } from "node:net";

export interface TcpProbe {
  readonly host: string;
  readonly port: number;
  readonly limitMs: number;
  readonly localAddress?: string;
  readonly localPort?: number;
}

/** Opens a TCP connection, and closes it unused. @returns null = it was accepted; otherwise the error's code */
export function probeTcp({ limitMs, ...target }: TcpProbe): Promise<string | null> {
  return new Promise((resolve) => {
    const socket = connect({ ...target, timeout: limitMs });
    const finish = (problem: string | null): void => {
      // After an orderly close, the same pair of ports could not be used again for a minute.
      if (problem === null && target.localPort !== undefined) socket.resetAndDestroy();
      else socket.destroy();
      resolve(problem);
    };
    socket.once("connect", () => finish(null));
    socket.once("timeout", () => finish("ETIMEDOUT"));
    socket.on("error", (error: NodeJS.ErrnoException) => finish(error.code ?? error.message));
  });
}
