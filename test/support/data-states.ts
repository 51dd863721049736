import type { DataState } from '../../mysql-bridge/consistency/repair/core/data-states.ts';
import type { VerificationStatus } from '../../mysql-bridge/consistency/verify/verification-status.ts';
import type { NodeChange } from './cluster-status.ts';

/** The status of a node that has nothing to verify, with these changes. */
export function verificationWith(change: Partial<VerificationStatus> = {}): VerificationStatus {
  return {
    verifiedIndex: 0,
    unverifiedStatements: 0,
    unverifiedSeconds: 0,
    reseed: null,
    pausedBecause: null,
    progress: null,
    findings: [],
    disputes: [],
    retried: null,
    guessed: [],
    doubt: null,
    differsIn: [],
    ...change,
  };
}

export function verifying(change: Partial<VerificationStatus>): NodeChange {
  return { verification: verificationWith(change) };
}

/** What a node reports in each state of its data. */
export const withData: Readonly<Record<DataState, NodeChange>> = {
  trusted: {},
  suspect: { mysql: { isSuspect: true, dataState: 'suspect' } },
  'in-doubt': verifying({ doubt: { id: 1, reason: 'root set sql_log_bin' } }),
  differs: verifying({ differsIn: ['shop.orders'] }),
  damaged: {
    mysql: {
      repair: {
        state: 'given-up',
        cause: 'damaged',
        waitsFor: null,
        damage: 'page 4',
        mayLead: true,
      },
    },
  },
  stopped: {
    mysql: {
      standstill: {
        gtid: 'u:5',
        statement: '',
        number: 1032,
        error: '',
        kind: 'data',
        isReplayed: false,
      },
    },
  },
  discarded: { mysql: { role: 'rebuilding' } },
};
