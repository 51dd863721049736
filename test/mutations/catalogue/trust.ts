import type { Mutation } from '../mutation.ts';

const monitor = 'mysql-bridge/replication/role/server-monitor.ts';
const serverTrust = 'mysql-bridge/replication/role/core/server-trust.ts';
const keeper = 'mysql-bridge/server/config/settings-keeper.ts';
const rechecks = 'mysql-bridge/consistency/verify/recheck-schedule.ts';
const verifier = 'mysql-bridge/consistency/verify/verifier.ts';
const policy = 'mysql-bridge/replication/role/core/reaction-policy.ts';

function withFaults(...kinds: readonly string[]): Pick<Mutation, 'scenario' | 'emphasis'> {
  return { scenario: 'repair', emphasis: { nodeCount: 3, faults: { kinds, everyMs: 8000 } } };
}

/** What follows when root changes a setting, or turns a binlog off. */
export const trustMutations: readonly Mutation[] = [
  {
    id: 'unlogged-write-unseen',
    rule: 'H10',
    breaks: 'No check notices that a session turned its binlog off.',
    edits: [{ file: monitor, find: 'if (doubt !== null)', replace: 'if (false)' }],
    ...withFaults('unlogged-delete'),
  },
  {
    id: 'doubt-marks-data',
    rule: 'G5',
    breaks: 'A server on which sql_log_bin was set is rebuilt without a comparison.',
    edits: [
      {
        file: policy,
        find: "return { kind: 'compare' };",
        replace: "return { kind: 'rebuild', cause: { reason: finding.reason, gtids: '' } };",
      },
    ],
    ...withFaults('harmless-set'),
  },
  {
    id: 'doubt-compares-nothing',
    rule: 'H10',
    breaks: 'A doubt ends with a comparison that leaves out the tables.',
    edits: [{ file: rechecks, find: 'null || doubts.size > 0 ?', replace: 'null ?' }],
    ...withFaults('unlogged-delete'),
  },
  {
    id: 'doubt-ends-despite-difference',
    rule: 'H10',
    breaks: 'A doubt ends although the comparison found a difference.',
    edits: [
      { file: verifier, find: 'const settled = isEqual ?', replace: 'const settled = true ?' },
    ],
    ...withFaults('unlogged-delete'),
  },
  {
    id: 'doubt-never-compared',
    rule: 'C10',
    breaks: 'No comparison begins for a doubt, so it never ends.',
    edits: [{ file: rechecks, find: ' + doubts.size === 0', replace: ' === 0' }],
    ...withFaults('harmless-set'),
  },
  {
    id: 'semisync-not-set-back',
    rule: 'C20',
    breaks: 'A replica is restarted because semisync was turned off.',
    edits: [{ file: serverTrust, find: 'semisync.length > 0 && isSettingOnly', replace: 'false' }],
    scenario: 'reactions',
  },
  {
    id: 'setting-not-set-back',
    rule: 'C20',
    breaks: 'A server is restarted for any changed setting.',
    edits: [{ file: keeper, find: "setting.remedy === 'restart'", replace: 'true' }],
    scenario: 'reactions',
  },
];
