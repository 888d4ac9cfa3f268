const settled = Promise.resolve();

/**
 * Like `queueMicrotask`, for what happens several times in each update: Node makes an asynchronous resource for each of
 * those, which costs more than most actions. What the action throws ends the thread all the same.
 */
export function soon(action: () => void): void {
  void settled.then(action);
}
