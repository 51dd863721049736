import { join } from 'node:path';
import { expect } from 'vitest';
import { fromUtf8, utf8 } from '../../base/bytes.ts';
import { silentLogger } from '../../base/logger.ts';
import { openLevelLogStore } from '../../log-store/index.ts';
import {
  EntryKind,
  type LogIndex,
  logIndex,
  type NodeId,
  type Member as RaftMember,
  type SnapshotMeta,
} from '../../raft/index.ts';
import { temporaryDirectory } from '../log-store/support.ts';
import { FileSnapshots } from '../support/file-snapshots.ts';
import { type Member, RaftCluster, until } from './raft-cluster.ts';

// Nodes in one process, on real TCP, with logs and snapshots in files; the state is the list
// of all that was proposed.

/**
 * A state machine that lists all applied proposals in order. After a restart it has the state of
 * the newest snapshot.
 */
export class TextState {
  texts: string[] = [];
  applied: LogIndex = logIndex(0);
  #isApplying = false;

  /** Applies committed entries until the node stops. */
  follow(member: Member): void {
    const { node } = member;
    const next = async (): Promise<void> => {
      if (this.#isApplying || node.status.commitIndex <= this.applied) return;
      this.#isApplying = true;
      try {
        await this.#applyUpTo(node.status.commitIndex, member);
        node.setApplied(this.applied);
      } finally {
        this.#isApplying = false;
      }
      await next();
    };
    // A read fails if the node is stopped, or if a snapshot has replaced the entries.
    node.onProgress(() => void next().catch(() => undefined));
    void next().catch(() => undefined);
  }

  restore(meta: SnapshotMeta, text: string): void {
    if (meta.last.index <= this.applied) return;
    const texts: unknown = JSON.parse(text);
    this.texts = Array.isArray(texts) ? texts : [];
    this.applied = meta.last.index;
  }

  async #applyUpTo(last: LogIndex, { node }: Member): Promise<void> {
    while (this.applied < last) {
      const first = logIndex(this.applied + 1);
      const entries = await node.read({ first, last, bytesMax: 1024 * 1024 });
      for (const { index, kind, payload } of entries) {
        // A snapshot may have been restored while the entries were read.
        if (index !== this.applied + 1) continue;
        if (kind === EntryKind.data) this.texts.push(fromUtf8(payload));
        this.applied = index;
      }
    }
  }
}

export interface Site extends AsyncDisposable {
  readonly cluster: RaftCluster;
  readonly states: ReadonlyMap<NodeId, TextState>;
  start(id: NodeId): Promise<Member>;
  /** Starts a node without peers, and returns the member to add. */
  startWaiting(id: NodeId, promotion?: 'voter' | 'witness'): Promise<RaftMember>;
  /** Takes a snapshot of the node's applied state, and compacts its log up to there. */
  compact(member: Member): Promise<void>;
}

export async function openSite(): Promise<Site> {
  const directory = await temporaryDirectory();
  const states = new Map<NodeId, TextState>();
  const stores = new Map<NodeId, FileSnapshots>();
  const cluster = await RaftCluster.start({
    openStore: (id) =>
      openLevelLogStore({
        directory: join(directory.path, id, 'log'),
        clusterId: 'test',
        nodeId: id,
        logger: silentLogger,
      }),
    openSnapshots: (id) => {
      const state = new TextState();
      const store = new FileSnapshots(join(directory.path, id), (meta, text) =>
        state.restore(meta, text),
      );
      states.set(id, state);
      stores.set(id, store);
      return Promise.resolve(store);
    },
  });
  const follow = (member: Member): Member => {
    const state = states.get(member.id);
    // A node without a state has nothing to apply.
    if (state === undefined) return member;
    member.node.setApplied(state.applied);
    state.follow(member);
    return member;
  };
  for (const member of cluster.members.values()) follow(member);
  return {
    cluster,
    states,
    start: async (id) => follow(await cluster.startMember(id)),
    startWaiting: async (id, promotion = 'voter') => {
      const record = await cluster.startWaiting(id, promotion);
      const member = cluster.members.get(id);
      if (member !== undefined) follow(member);
      return record;
    },
    compact: async ({ id, node }) => {
      const state = states.get(id);
      const store = stores.get(id);
      if (state === undefined || store === undefined) throw new Error(`no state of ${id}`);
      const { applied } = state;
      const text = JSON.stringify(state.texts);
      const meta = await until('the applied index', () => node.describeSnapshot(applied));
      await store.take(meta, text);
      node.compact(applied);
      await until('the compaction', () => node.status.firstIndex > applied);
    },
    [Symbol.asyncDispose]: async () => {
      await cluster[Symbol.asyncDispose]();
      await directory[Symbol.asyncDispose]();
    },
  };
}

export async function propose(member: Member, texts: readonly string[]): Promise<void> {
  for (let at = 0; at < texts.length; at += 20) {
    const payloads = texts.slice(at, at + 20).map(utf8);
    const { firstIndex } = member.node.propose(payloads);
    await until('the commit', () => member.node.status.commitIndex >= firstIndex);
  }
  await until('all commits', () => {
    const { commitIndex, lastIndex } = member.node.status;
    return commitIndex === lastIndex;
  });
}

/** Proposes the texts, waits until every member has applied everything, and returns the leader. */
export async function fill(site: Site, texts: readonly string[]): Promise<Member> {
  const leader = await site.cluster.leader();
  await propose(leader, texts);
  await untilAllApplied(site, texts);
  return leader;
}

/** Each member snapshots and drops what it has applied. */
export async function compactAll(site: Site): Promise<void> {
  for (const member of site.cluster.members.values()) await site.compact(member);
}

export function rows(count: number, name: string): string[] {
  return Array.from({ length: count }, (_, index) => `${name} ${index} ${'.'.repeat(2000)}`);
}

export async function untilApplied(
  site: Site,
  id: NodeId,
  texts: readonly string[],
): Promise<void> {
  await until(`${texts.length} rows at ${id}`, () => {
    return site.states.get(id)?.texts.length === texts.length;
  });
  expect(site.states.get(id)?.texts).toEqual(texts);
}

export async function untilAllApplied(site: Site, texts: readonly string[]): Promise<void> {
  const ids = [...site.cluster.members.keys()].filter((id) => site.states.has(id));
  for (const id of ids) await untilApplied(site, id, texts);
}
