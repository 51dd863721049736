import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import type { NodeConfig } from '../../../node/config/config-schema.ts';
import type { ClusterSecrets } from '../../../node/config/secret-files.ts';
import type { NodeCredentials } from '../../../node/identity/node-credentials.ts';
import { OwnCertificates } from '../../../node/identity/own-certificates.ts';
import { derivePassword } from '../../../node/identity/secrets.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const dayMs = 24 * 60 * 60 * 1000;

interface Started {
  readonly clock: FakeClock;
  readonly own: OwnCertificates;
  readonly renewed: (string | undefined)[];
  readonly kept: string[];
  readonly stop: () => void;
}

/** No certificate can be created while `broken` is true. `files` holds the secrets. */
async function start(
  broken = { isTrue: false },
  files: { secrets: ClusterSecrets } = { secrets: { secret: 'a', oldSecret: null } },
): Promise<Started> {
  const clock = new FakeClock();
  const nodeCredentials = async (): Promise<NodeCredentials> => {
    await turn();
    if (broken.isTrue) throw new Error('no');
    const certificate = `made on day ${Math.floor(clock.wallMs() / dayMs)}`;
    return { certificate, key: '', authorities: [] };
  };
  const kept: string[] = [];
  const own = await OwnCertificates.make({
    config: { accounts: { clusterSecretFile: '/cluster.secret' } } as NodeConfig,
    logger: silentLogger,
    world: {
      clock,
      nodeCredentials,
      readSecrets: () => files.secrets,
      secretCheck: (secret) => Promise.resolve(`check of ${secret}`),
      keepServerPassword: async (_, password) => void kept.push(password),
    },
  });
  const renewed: (string | undefined)[] = [];
  const stop = own.keepFresh(({ credentials }) => renewed.push(credentials?.certificate));
  return { clock, own, renewed, kept, stop };
}

/** Advances the clock, and waits for the work that this starts. */
async function pass(clock: FakeClock, ms: number): Promise<void> {
  clock.jump(ms);
  await turn();
  await turn();
}

test('certificates are renewed after two months', async () => {
  const { clock, own, renewed, stop } = await start();
  await pass(clock, 61 * dayMs);
  expect([renewed, own.credentials.certificate]).toEqual([[], 'made on day 0']);
  await pass(clock, dayMs);
  expect([renewed, own.credentials.certificate]).toEqual([['made on day 62'], 'made on day 62']);
  stop();
  await pass(clock, 100 * dayMs);
  expect(renewed).toHaveLength(1);
});

test('a failed renewal keeps the old certificates, and is retried', async () => {
  const broken = { isTrue: false };
  const { clock, own, renewed } = await start(broken);
  broken.isTrue = true;
  await pass(clock, 70 * dayMs);
  expect(own.credentials?.certificate).toBe('made on day 0');
  broken.isTrue = false;
  await pass(clock, dayMs);
  expect(renewed).toEqual(['made on day 71']);
});

test('a new secret is accepted only beside the one in use, and MySQL keeps its password', async () => {
  const files: { secrets: ClusterSecrets } = { secrets: { secret: 'a', oldSecret: null } };
  const { clock, own, renewed, kept } = await start({ isTrue: false }, files);
  const pollMs = 5000;

  files.secrets = { secret: 'b', oldSecret: null };
  await pass(clock, pollMs);
  expect(own.secret).toBe('a');
  expect(own.secretStatus.secretProblem).toContain('/cluster.secret.old does not have the one in');

  files.secrets = { secret: 'b', oldSecret: 'a' };
  await pass(clock, pollMs);
  expect(own.secretStatus).toEqual({
    secretCheck: 'check of b',
    oldSecretCheck: 'check of a',
    secretProblem: null,
  });
  files.secrets = { secret: 'b', oldSecret: null };
  await pass(clock, pollMs);
  expect([own.secret, own.oldSecret]).toEqual(['b', null]);
  expect(renewed).toHaveLength(2);
  // MySQL was started with the first secret.
  expect(new Set(kept)).toEqual(new Set([derivePassword('a', 'mysqld')]));
});
