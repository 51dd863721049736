import { expect, test } from 'vitest';
import { obstacleOf, readyText } from '../../../cli/up/ready-notice.ts';
import type { Problem } from '../../../node/cluster/status/problems.ts';
import { parseNodeConfig } from '../../../node/config/config.ts';
import type { NodeConfig } from '../../../node/config/config-schema.ts';

function configOf(host: string, app: object | null): NodeConfig {
  const ports = { raftPort: 1, adminPort: 2, forwardReadWritePort: 3, forwardReadOnlyPort: 4 };
  return parseNodeConfig({
    clusterId: 'shop-2026',
    members: [{ id: 'n1', host, ...ports }],
    node: 'n1',
    dataDirectory: 'data',
    listen: { host: '::', readWritePort: 7101, readOnlyPort: 7102, binlogPort: 7103 },
    mysql: { port: 8, adminPort: 9 },
    accounts: { clusterSecretFile: 'cluster.secret', app },
  }) as NodeConfig;
}

test('a node that is ready says where to connect, and with which command', () => {
  const app = { user: 'app', passwordFile: '/srv/the shop/app.password' };
  const text = readyText(configOf('fd00::1', app), { primary: 'n3' });
  expect(text).toContain('n1 is ready. Writes are possible, on n3.');
  expect(text).toContain('  read-write  [fd00::1]:7101 ');
  expect(text).toContain('  read-only   [fd00::1]:7102');
  expect(text).toContain(
    `mysql --host=fd00::1 --port=7101 --user=app --password="$(cat '/srv/the shop/app.password')"`,
  );
});

test('without an account for applications the command asks for one', () => {
  const text = readyText(configOf('db1', null), { primary: 'n1' });
  expect(text).toContain('mysql --host=db1 --port=7101 --user=… --password\n');
});

test('a node is not ready while the primary lacks the account that it would name', () => {
  const problem = (code: Problem['code']) => ({ code, text: `about ${code}` }) as Problem;
  expect(obstacleOf({ reason: 'no leader', problems: [] })).toBe('no leader');
  expect(obstacleOf({ reason: null, problems: [problem('no-app-account')] })).toBe(
    'about no-app-account',
  );
  expect(obstacleOf({ reason: null, problems: [problem('disk-fills')] })).toBeNull();
});
