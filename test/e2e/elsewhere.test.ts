import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { runInOwnNetwork } from '../support/own-network.ts';

/** The rows of the table in docs/reference/configuration.md, keyed by their first column. */
function promises(): ReadonlyMap<string, string> {
  const page = readFileSync(
    new URL('../../docs/reference/configuration.md', import.meta.url),
    'utf8',
  );
  const [, section = ''] = page.split('## What another host gets without a password');
  const rows = [...section.matchAll(/^\| (.+?) \| (.+) \|$/gm)];
  return new Map(
    rows.flatMap(([, names = '', answer = '']) =>
      names.split(', ').map((name) => [name, answer] as const),
    ),
  );
}

test('another host gets from each port what docs/reference/configuration.md says', () => {
  const program = fileURLToPath(new URL('elsewhere.ts', import.meta.url));
  const said = runInOwnNetwork(program, []);
  const answers = new Map(
    [...said.matchAll(/^(\w+): (.*)$/gm)].map(([, port = '', answer = '']) => [port, answer]),
  );
  const promised = promises();
  for (const [port, name] of [
    ['readWrite', 'read-write'],
    ['binlog', 'binlog'],
    ['raft', 'Raft'],
    ['forwardReadWrite', 'forwarded sessions'],
    ['forwardReadOnly', 'forwarded sessions'],
  ] as const) {
    const answer = answers.get(port);
    expect(answer).toBeDefined();
    expect(promised.get(name)).toContain(answer);
  }
  // The same listener as the read-write port; a single node has no replica behind it.
  expect(answers.get('readOnly')).toBe('PROXY_NO_REPLICA');
  expect(answers.get('admin')).toBe('HTTP/1.1 401 Unauthorized');
  expect([answers.get('mysql'), answers.get('mysqlAdmin')]).toEqual([
    'ECONNREFUSED',
    'ECONNREFUSED',
  ]);
  // The remote command has sent the administrator's password to this node over TLS.
  expect(said).toMatch(/^n1 +read-write +app +10\.77\.0\.1:\d+ +no /m);
});
