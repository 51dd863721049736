/** Flow control on one node. Only a primary slows commits. */
export interface FlowControlStatus {
  /** `flowControl.limitSeconds` of `node.yaml`; 0 if flow control is off. */
  readonly limitSeconds: number;
  /** The replica for which commits have waited in the last three seconds; null if none have. */
  readonly slowedFor: string | null;
  /** How many commits have waited since the node started, and for how long in all. */
  readonly delayedCommits: number;
  readonly delayedSeconds: number;
}
