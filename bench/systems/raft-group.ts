import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { youngGenerationFlags } from '../../node/heap-growth.ts';
import { BackgroundProcess } from '../background-process.ts';
import type { BenchMemberSettings } from '../member-settings.ts';
import { type PutSystem, type PutTurn, type StartedMember, startMembers } from './put-system.ts';

const raftMember = fileURLToPath(new URL('../raft-member.ts', import.meta.url));

export interface RaftGroupOptions {
  readonly count: number;
  /** Seeds the Raft timeouts. Each round has a different seed. */
  readonly seed: number;
}

/** Starts Raft members without MySQL, with the real log store, TCP and the default timings. */
export async function startRaftGroup(
  turn: PutTurn,
  options: RaftGroupOptions = { count: 3, seed: turn.round },
): Promise<PutSystem> {
  return await startMembers(options.count, (number) =>
    startRaftMember(turn, { ...options, number }),
  );
}

/**
 * Starts one member on the data in its directory. Resolves when it listens for clients, whether or
 * not the other members run.
 */
export async function startRaftMember(
  turn: PutTurn,
  options: RaftGroupOptions & { readonly number: number },
): Promise<StartedMember> {
  return await startNodeMember(turn, { ...options, program: raftMember });
}

/** Starts a member process with the Node.js options of a binraft node. */
export async function startNodeMember(
  turn: PutTurn,
  options: RaftGroupOptions & { readonly number: number; readonly program: string },
): Promise<StartedMember> {
  const { number, count, seed } = options;
  const { mysql: port } = turn.ports.server(number);
  const id = `n${number}`;
  const all = Array.from({ length: count }, (_, position) => position + 1);
  const settings: BenchMemberSettings = {
    id,
    directory: join(turn.directory, id),
    ports: Object.fromEntries(all.map((each) => [`n${each}`, turn.ports.server(each).group])),
    clientPort: port,
    seed: seed * 100 + number * 10,
  };
  const started = await BackgroundProcess.start(turn, {
    command: [process.execPath, ...youngGenerationFlags, options.program, JSON.stringify(settings)],
    logPath: join(turn.directory, `${id}.log`),
    port,
  });
  return {
    pid: started.pid,
    port,
    [Symbol.asyncDispose]: () => started[Symbol.asyncDispose](),
  };
}
