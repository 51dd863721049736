import type { SessionList } from '../../../proxy/index.ts';
import type { UnreachableMember } from './node-status.ts';

/** What `GET /cluster/sessions` answers. */
export interface ClusterSessions {
  readonly askedNode: string;
  readonly nodes: readonly MemberSessions[];
}

export type MemberSessions =
  | { readonly kind: 'reached'; readonly id: string; readonly report: SessionList }
  | UnreachableMember;
