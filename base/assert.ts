/**
 * A broken invariant, which means a bug or corrupt memory. It is never caught: the process exits,
 * and the other nodes continue.
 */
export class AssertionFailure extends Error {
  override readonly name = 'AssertionFailure';
}

/** Checks an invariant. Never use it on input from a peer, a client or MySQL: refuse that. */
export function assert(condition: boolean, claim: string): asserts condition {
  if (!condition) throw new AssertionFailure(claim);
}

/**
 * For `if (…) fail(…)` on the path of a commit. `assert` would format the values in its claim at
 * every call, which costs far more than the check.
 */
export function fail(claim: string): never {
  throw new AssertionFailure(claim);
}

/** Makes a `switch` over a union complete: a new variant fails to compile here. */
export function assertNever(value: never): never {
  throw new AssertionFailure(`unreachable variant ${JSON.stringify(value)}`);
}
