import type { PeerServer } from '../../../../mysql-bridge/consistency/repair/core/repair-types.ts';

export const healthyReplica: PeerServer = {
  isUp: true,
  isPrimary: false,
  rebuild: 'none',
  appliedIndex: 9,
  replicationStop: null,
  isCompatible: true,
  data: 'trusted',
  rank: 0,
  mayBeDamaged: false,
  hasUsableData: true,
  isVoter: true,
  canTakeOver: true,
  isHealthyStandby: true,
  verifiedIndex: 9,
  isDisputing: false,
};

export const healthyPrimary: PeerServer = {
  ...healthyReplica,
  isPrimary: true,
  canTakeOver: false,
  isHealthyStandby: false,
};
