import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { alertRules, alertRulesPath, hasPrometheus } from '../support/prometheus.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// The rules with their real durations, on made-up series with one sample a minute. e2e/page.test.ts
// and faults/diagnosis/ run them against real nodes.

type Series = Readonly<Record<string, string>>;

const commits = 'binraft_commit_stage_seconds_bucket{stage="propose-to-quorum",';

/** The values of a healthy node, in the notation of promtool. */
const healthy: Series = {
  'up{': '1x20',
  'binraft_cluster_writes_possible{': '1x20',
  'binraft_cluster_failures_survived{': '1x20',
  'binraft_mysql_is_healthy{': '1x20',
  'binraft_mysql_crashes_total{': '3x20',
  'binraft_raft_term{': '40x20',
  'binraft_mysql_lag_seconds{': '0x20',
  'binraft_disk_free_bytes{': '50e9x20',
  'binraft_disk_mysql_bytes{': '10e9x20',
  'binraft_log_write_seconds_count{': '0+1000x20',
  'binraft_log_write_seconds_sum{': '0+2x20',
  [`${commits}le="0.01",`]: '0+1000x20',
  [`${commits}le="1",`]: '0+1000x20',
  [`${commits}le="+Inf",`]: '0+1000x20',
};

const problem = (code: string): Series => ({
  [`binraft_cluster_problems{code="${code}",`]: '1x20',
});
const everywhere = (series: Series): Series[] => [series, series, series];

const audited = (series: Series = {}): Series => ({
  'binraft_audit_is_on{': '1x20',
  'binraft_audit_records_written_total{': '0+5x20',
  'binraft_audit_records_lost_total{': '7x20',
  'binraft_audit_records_queued{': '2x20',
  ...series,
});

/** Each node is down for two minutes, and then catches up for one. */
const rollingRestart = [1, 5, 9].map((minute, index): Series => {
  const during = (usual: string, values: string): string =>
    `${usual}x${minute} ${values} ${usual}x20`;
  return {
    'up{': during('1', '0 0'),
    'binraft_mysql_is_healthy{': during('1', 'stale _ 0'),
    'binraft_mysql_crashes_total{': `3x${minute} stale _ 0x20`,
    'binraft_mysql_lag_seconds{': during('0', 'stale _ 120'),
    'binraft_cluster_failures_survived{': '1 1 0 0 0 1 0 0 0 1 0 0 0 1x10',
    'binraft_cluster_writes_possible{': '1x8 0 1x20',
    'binraft_raft_term{': '40x1 41x3 42x3 43x20',
    [`binraft_cluster_node_problem{code="unreachable",node="n${index}",`]: `_x${minute} 1 1 stale`,
  };
});

/** What differs from a healthy node on each of three nodes, and the alerts that it fires. */
const cases: readonly (readonly [nodes: readonly Series[], ...alerts: string[]])[] = [
  [rollingRestart],
  // A node that is cut off sees no writes, although the cluster accepts them.
  [[{ 'binraft_cluster_writes_possible{': '0x20' }]],
  [everywhere({ 'binraft_cluster_writes_possible{': '0x20' }), 'BinraftWritesDown'],
  [everywhere({ 'up{': '0x20' }), 'BinraftClusterUnreachable', 'BinraftNodeDown'],
  [[problem('two-leaders')], 'BinraftSplitBrain'],
  [[problem('nodes-differ')], 'BinraftDataDiffers'],
  [everywhere({ 'binraft_cluster_failures_survived{': '0x20' }), 'BinraftNoFailureToSpare'],
  [[{ 'binraft_mysql_is_healthy{': '0x20' }], 'BinraftMySQLDown'],
  [[{ 'binraft_mysql_crashes_total{': '0x9 1x10' }], 'BinraftMySQLCrashed'],
  [everywhere({ 'binraft_raft_term{': '40+1x20' }), 'BinraftFrequentElections'],
  [[{ [`${commits}le="0.01",`]: '0x20' }], 'BinraftCommitsSlow'],
  [[{ 'binraft_log_write_seconds_sum{': '0+300x20' }], 'BinraftLogDiskSlow'],
  [[{ 'binraft_mysql_lag_seconds{': '0+60x20' }], 'BinraftReplicaLag'],
  [[{ 'binraft_cluster_zone_lag_seconds{zone="west",': '0+60x20' }], 'BinraftZoneLag'],
  [[{ 'binraft_cluster_zone_lag_seconds{zone="west",': '2x20' }]],
  [[{ 'binraft_flow_control_is_slowing{': '1x20' }], 'BinraftFlowControl'],
  [[{ 'binraft_flow_control_is_slowing{': '0x9 1 1 1 0x9' }]],
  [[{ 'binraft_disk_free_bytes{': '5e9x20' }]],
  [[{ 'binraft_disk_free_bytes{': '1e9x20' }], 'BinraftDiskSpaceLow'],
  [[problem('backup-late')], 'BinraftBackupLate'],
  [everywhere({ 'binraft_backup_lag_seconds{target="a",': '99000x20' }), 'BinraftBackupLate'],
  [everywhere({ 'binraft_audit_is_on{': '0x20' })],
  [everywhere(audited())],
  [
    everywhere(audited({ 'binraft_audit_records_lost_total{': '0x9 1x10' })),
    'BinraftAuditRecordsLost',
  ],
  [
    everywhere(audited({ 'binraft_audit_records_written_total{': '5x20' })),
    'BinraftAuditLogStalled',
  ],
  [[audited(), audited(), { 'binraft_audit_is_on{': '0x20' }], 'BinraftAuditLogOff'],
  // The third node runs a version without these metrics.
  [[audited(), audited()], 'BinraftAuditLogOff'],
  // A rolling restart turns the audit log on.
  [[1, 5, 9].map((minute) => audited({ 'binraft_audit_is_on{': `0x${minute} 1x20` }))],
  [[{ 'binraft_cluster_node_problem{code="link-cut",node="n2",': '1x20' }], 'BinraftProblem'],
];

test('every rule has its section in the manual, and a case here', () => {
  const manual = readFileSync(new URL('../../docs/operating/alerts.md', import.meta.url), 'utf8');
  for (const { alert, annotations } of alertRules()) {
    expect(manual).toContain(`\n## ${alert}\n`);
    expect(annotations.manual).toBe(`docs/operating/alerts.md#${alert.toLowerCase()}`);
    expect(cases.flat()).toContain(alert);
  }
});

test.skipIf(!hasPrometheus)(
  'each fault fires its alerts and no others; a rolling restart fires none',
  () => {
    using directory = temporaryDirectory();
    const tests = cases.map(([nodes, ...alerts]) => ({
      interval: '1m',
      input_series: [0, 1, 2].flatMap((node) =>
        Object.entries({ ...healthy, ...nodes[node] }).map(([start, values]) => ({
          series: `${start}job="binraft",instance="n${node}"}`,
          values,
        })),
      ),
      promql_expr_test: [
        {
          expr: 'group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[20m]))',
          eval_time: '19m',
          exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
        },
      ],
    }));
    const path = join(directory.path, 'cases.yaml');
    writeFileSync(
      path,
      stringify({ rule_files: [alertRulesPath], evaluation_interval: '1m', tests }),
    );
    const { stdout, stderr, status } = spawnSync('promtool', ['test', 'rules', path]);
    expect(`${stdout}${stderr}`).toMatch(/SUCCESS\s*$/);
    expect(status).toBe(0);
  },
);
