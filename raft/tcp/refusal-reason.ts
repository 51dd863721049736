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
  | 'no-tls'
  | 'not-kept'
  | 'removed';
