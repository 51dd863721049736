/** Why a node refuses a Raft connection. The handshake sends it to the caller. */
export type RefusalReason =
  | 'malformed'
  | 'wire-version'
  | 'cluster-id'
  | 'config-fingerprint'
  | 'initial-members'
  | 'other-history'
  | 'wrong-node'
  | 'certificate'
  | 'no-tls';

export interface LinkFault {
  readonly reason: RefusalReason;
  readonly detail: string;
}

export const upgradeAdvice = 'upgrade it as docs/operating/upgrade.md describes';

/** The refusal of a node whose release is too old for the other one. */
export function outdated(node: string): LinkFault {
  const detail = `${node} runs a release of binraft that is too old: ${upgradeAdvice}`;
  return { reason: 'wire-version', detail };
}
