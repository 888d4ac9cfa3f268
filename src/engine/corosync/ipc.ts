import koffi from "koffi";
import { bind, CorosyncCallError, Result } from "./native.ts";

/**
 * A connection to a service of corosync through libqb, which is below corosync's own libraries. These ask for three
 * buffers of 1 MiB with each connection, and corosync touches all of them; here the caller chooses the size. Messages
 * have the layout of corosync 3, where each field begins at a multiple of 8, in little-endian order.
 */

/** A kind of request. */
export interface Request {
  /** Of the call in corosync's library, for errors. */
  readonly name: string;
  readonly id: number;
}

/** In the header of each message, behind its id. */
const SIZE_AT = 8;
/** In that of an answer. */
export const RESULT_AT = 16;
const ANSWER_BYTES = 24;
const FOR_EVER = -1;
/** corosync closes its queues in two degrees, and neither is to be ignored. */
const FLOW_CONTROL_ALL = 2;

/** By way of libcpg: its version stands for the layout, and it brings the libqb that corosync has. */
const library = bind("libcpg.so.4", {
  connect: "void *qb_ipcc_connect(const char *service, size_t bytes)",
  disconnect: "void qb_ipcc_disconnect(void *connection)",
  descriptor: "int qb_ipcc_fd_get(void *connection, _Out_ int *descriptor)",
  ask: "intptr_t qb_ipcc_sendv_recv(void *connection, io_vector *parts, uint32_t, void *answer, size_t, int ms)",
  send: "intptr_t qb_ipcc_send(void *connection, const void *message, size_t bytes)",
  receive: "intptr_t qb_ipcc_event_recv(void *connection, void *message, size_t bytes, int ms)",
  heed: "int qb_ipcc_fc_enable_max_set(void *connection, uint32_t degree)",
  resultOf: "int qb_to_cs_error(int negativeErrno)",
});

/** All calls may wait for a corosync that hangs. They throw CorosyncCallError. */
export class IpcConnection {
  readonly #connection: unknown;

  /**
   * @param bytes of each of the three buffers
   * @throws CorosyncCallError while there is no corosync, or it is not ready, or it refuses this user
   */
  static connect(service: string, bytes: number): IpcConnection {
    const connection = library.connect(service, bytes);
    if (connection === null) throw failure(`${service}_initialize`, -koffi.errno());
    return new IpcConnection(connection);
  }

  /** The same in another thread. @returns null when it failed */
  static async connectAside(service: string, bytes: number): Promise<IpcConnection | null> {
    const connection = await new Promise((resolve) =>
      library.connect.async(service, bytes, (_error: unknown, made: unknown) => resolve(made ?? null)),
    );
    return connection === null ? null : new IpcConnection(connection);
  }

  private constructor(connection: unknown) {
    this.#connection = connection;
  }

  /** Readable while events wait. Shutting it down ends the waiting for an answer. */
  get descriptor(): number {
    const descriptor = [-1];
    const problem = library.descriptor(this.#connection, descriptor) as number;
    if (problem < 0) throw failure("qb_ipcc_fd_get", problem);
    return descriptor[0]!;
  }

  /** @param message with room for its header @returns the answer, whatever its result is */
  ask(request: Request & { readonly answerId: number }, message: Buffer, answerBytes = ANSWER_BYTES): Buffer {
    const answer = Buffer.alloc(answerBytes);
    const part = { base: withHeader(request, message), bytes: message.length };
    const bytes = Number(library.ask(this.#connection, part, 1, answer, answer.length, FOR_EVER));
    if (bytes < 0) throw failure(request.name, bytes);
    // What corosync refuses before it has read the request has no id.
    const isUnderstood = answer.readInt32LE() === request.answerId || answer.readInt32LE(RESULT_AT) !== Result.ok;
    if (!isUnderstood) throw new CorosyncCallError(request.name, Result.library);
    return answer;
  }

  /** For a request without an answer. @returns false when corosync takes nothing at the moment */
  send(request: Request, message: Buffer): boolean {
    library.heed(this.#connection, FLOW_CONTROL_ALL);
    return this.#isDone(request.name, library.send(this.#connection, withHeader(request, message), message.length));
  }

  /** Copies the next event. @returns false when none waits */
  receive(event: Buffer): boolean {
    return this.#isDone("qb_ipcc_event_recv", library.receive(this.#connection, event, event.length, 0));
  }

  /** No more calls. */
  close(): void {
    library.disconnect(this.#connection);
  }

  #isDone(call: string, outcome: unknown): boolean {
    const { EAGAIN, ETIMEDOUT } = koffi.os.errno;
    const bytes = Number(outcome);
    if (bytes < 0 && bytes !== -EAGAIN! && bytes !== -ETIMEDOUT!) throw failure(call, bytes);
    return bytes >= 0;
  }
}

function withHeader({ id }: Request, message: Buffer): Buffer {
  message.writeInt32LE(id);
  message.writeInt32LE(message.length, SIZE_AT);
  return message;
}

function failure(call: string, negativeErrno: number): CorosyncCallError {
  return new CorosyncCallError(call, library.resultOf(negativeErrno) as number);
}
