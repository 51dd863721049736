import { type RunSql, readValue } from './sql.ts';

// A replica leaves a silent host after three times `replica_net_timeout`: one read, and two
// attempts to connect. The setting is global, but a source with a way back has no other channel.

/** The source's own values of the setting. */
export interface NetTimeout {
  readonly seconds: number;
  readonly persistedSeconds: number | null;
  readonly canPersist: boolean;
}

const name = 'replica_net_timeout';
/** A node sends a heartbeat every second, also while it waits for its disk. */
const shortSeconds = 5;

export async function readNetTimeout(run: RunSql, canPersist: boolean): Promise<NetTimeout> {
  const persisted = await readValue(
    run,
    `SELECT variable_value FROM performance_schema.persisted_variables WHERE variable_name = '${name}'`,
  );
  const seconds = Number(await readValue(run, `SELECT @@GLOBAL.${name}`));
  return { seconds, persistedSeconds: persisted === null ? null : Number(persisted), canPersist };
}

export async function shortenNetTimeout(
  run: RunSql,
  { seconds, canPersist }: NetTimeout,
): Promise<void> {
  await run(
    `SET ${canPersist ? 'PERSIST' : 'GLOBAL'} ${name} = ${Math.min(seconds, shortSeconds)}`,
  );
}

export async function restoreNetTimeout(run: RunSql, own: NetTimeout): Promise<void> {
  if (own.canPersist)
    await run(
      own.persistedSeconds === null
        ? `RESET PERSIST IF EXISTS ${name}`
        : `SET PERSIST ${name} = ${own.persistedSeconds}`,
    );
  await run(`SET GLOBAL ${name} = ${own.seconds}`);
}
