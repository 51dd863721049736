import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { EventManager } from '../../mysql-bridge/server-state/events/event-manager.ts';
import { eventually } from '../support/eventually.ts';
import { testAccount } from '../support/mysql-server.ts';
import { inEmptySchema, startFedPair } from './fed-pair.ts';
import { scalar } from './source-support.ts';

// The replica of a fed pair plays the next primary, whose node has another clock.

class ShiftedClock extends SystemClock {
  shiftMs = 0;

  override wallMs(): number {
    return super.wallMs() + this.shiftMs;
  }
}

let pair: Awaited<ReturnType<typeof startFedPair>>;
beforeAll(async () => {
  pair = await startFedPair();
});
afterAll(() => pair.close());

test("recurring events wait until the clock has passed the former primary's last commit", async () => {
  await pair.run([...inEmptySchema, 'CREATE EVENT bill ON SCHEDULE EVERY 1 DAY DO DO 0']);
  await pair.onReplica.query(
    'SET GLOBAL read_only = OFF, GLOBAL rpl_semi_sync_source_enabled = OFF',
  );
  const path = String(await scalar(pair.onReplica, 'SELECT @@socket'));
  const clock = new ShiftedClock();
  const warnings: string[] = [];
  const manager = new EventManager({
    connect: () => new SqlConnection({ ...testAccount, endpoint: { kind: 'socket', path } }, clock),
    log: pair.source.raft,
    clock,
    logger: { ...silentLogger, warn: (name) => warnings.push(name) },
  });
  using _stop = { [Symbol.dispose]: () => manager.stop() };
  const status = () => scalar(pair.onReplica, 'SELECT STATUS FROM information_schema.EVENTS');

  clock.shiftMs = -600_000;
  await manager.start();
  expect(await status()).toMatch(/SIDE_DISABLED/);
  expect(warnings).toEqual(['events-wait']);

  clock.shiftMs = 0;
  await eventually(async () => (await status()) === 'ENABLED' || null, 'the event is resumed');
});
