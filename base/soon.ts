const resolved = Promise.resolve();

/** Like `queueMicrotask`, but without the `AsyncResource` that Node creates for each call. */
export function soon(callback: () => void): void {
  void resolved.then(callback);
}
