import { messageOf } from '../base/errors.ts';
import { witnessRole } from '../cluster/status/cluster-summary.ts';
import type { NodeStatus } from '../cluster/status/node-status.ts';
import { MemberHolds, witnessHold } from '../mysql-bridge/snapshot/core/log-holds.ts';
import type { LogHold } from '../mysql-bridge/snapshot/core/snapshot-status.ts';
import { createProxy } from '../proxy/index.ts';
import type { NodeProxy } from '../proxy/node-proxy.ts';
import { logIndex } from '../raft/core/types.ts';
import { AccountFiles } from './config/account-files.ts';
import { adminAccess } from './identity/admin-access.ts';
import { currentCredentials } from './identity/node-credentials.ts';
import { OwnCertificates } from './identity/own-certificates.ts';
import { MemberBook } from './member-book.ts';
import type { NodeOptions } from './node.ts';
import type { ServerlessParts } from './serverless.ts';
import { noServer, passingProxy, serverlessHost, serverlessStatus } from './serverless.ts';
import { withAddresses } from './status/node-status-view.ts';
import { admissionProblem, roomProblem } from './status/own-problems.ts';
import { proxyView } from './status/proxy-view.ts';
import { RoomWatch } from './status/room-watch.ts';
import { buildRaft, linkStatus, openLog, otherNodesView, ownMember } from './wiring/raft-wiring.ts';
import { snapshotLimits, snapshotPeers } from './wiring/snapshot-wiring.ts';
import type { NodeAdmin, NodeRaft, NodeTransport } from './world.ts';

interface Parts extends ServerlessParts {
  readonly raft: NodeRaft;
  readonly transport: NodeTransport;
  readonly proxy: NodeProxy;
  readonly room: RoomWatch;
}

/** A member without MySQL: it votes, keeps the log, and passes clients on. */
export class Witness {
  readonly #options: NodeOptions;
  readonly #closers = new AsyncDisposableStack();
  readonly #holds = new MemberHolds();
  readonly #startedMs: number;
  readonly #since: string;
  #logHold: LogHold | null = null;

  constructor(options: NodeOptions) {
    const { clock } = options.world;
    this.#options = options;
    this.#startedMs = clock.monotonicMs();
    this.#since = new Date(clock.wallMs()).toISOString();
  }

  /** Rejects with FatalError or OperationalError; `close` is due in any case. */
  async open(): Promise<void> {
    const { world, logger, onFatal, onRetire, configFile } = this.#options;
    const { clock } = world;
    const closers = this.#closers;
    const book = new MemberBook(this.#options);
    const { config } = book;
    const wiring = { config, world, logger, onFatal };
    const accounts = new AccountFiles(this.#options);
    const certificates = await OwnCertificates.make(wiring);
    const store = await openLog(wiring);
    closers.defer(() => store.close());
    const { raft, transport, hasLeft } = buildRaft(store, {
      ...wiring,
      credentials: currentCredentials(certificates),
    });
    closers.defer(() => raft.close());
    book.follow(raft, transport);

    const shown = { config, configFile, certificates, clock, logger };
    const proxy = createProxy(passingProxy(shown), world.proxyPlatform);
    const room = new RoomWatch({
      clock,
      logger,
      read: world.diskUse?.bind(world, config.dataDirectory),
    });
    closers.defer(() => room.close());
    const parts = { ...shown, raft, transport, proxy, room };
    const reason = `${config.node} is a witness, and no other node leads`;
    const admin = world.createAdmin({
      ...{ self: config.node, members: config.members, logger, onRetire },
      listen: { host: config.listen.host, port: ownMember(config).adminPort },
      access: adminAccess(config, certificates, {
        administrator: () => accounts.current.administrator,
        hasLeft,
      }),
      host: serverlessHost(() => this.#status(parts), { proxy, clock, reason }),
    });
    for (const part of [proxy, admin]) {
      await part.open();
      closers.defer(() => part.close());
    }
    closers.defer(accounts.keepFresh(() => undefined));
    closers.defer(
      certificates.keepFresh(({ identity: tls, credentials }) =>
        proxy.setCertificates({ tls, nodeCredentials: credentials }),
      ),
    );
    raft.onChange(() => publishView(parts));
    await raft.open();
    this.#keepCompacting(parts, admin);
  }

  async close({ isBroken }: { readonly isBroken: boolean }): Promise<void> {
    await this.#closers.disposeAsync().catch((thrown: unknown) => {
      if (!isBroken) throw thrown;
    });
  }

  killServer(): Promise<void> {
    return Promise.resolve();
  }

  #keepCompacting({ config, clock, logger, raft }: Parts, admin: NodeAdmin): void {
    const limits = { ...snapshotLimits(config), ...this.#options.world.sizes?.snapshots };
    const look = async (): Promise<void> => {
      const peers = snapshotPeers(await admin.cluster(), raft.status);
      this.#logHold = witnessHold(peers, this.#holds.look(peers, raft.status));
      raft.compact(logIndex(this.#logHold.index));
    };
    const warn = (thrown: unknown): void =>
      logger.warn('snapshots-not-judged', { reason: messageOf(thrown) });
    this.#closers.defer(clock.every(limits.lookMs, () => void look().catch(warn)));
  }

  #status(parts: Parts): NodeStatus {
    const { status: raft } = parts.raft;
    const health = raft.leaderId === null ? 'degraded' : 'ok';
    const facts = { waitsFor: raft.waitsFor, disk: parts.room.status };
    return {
      ...serverlessStatus(parts, { proxy: parts.proxy, startedMs: this.#startedMs }),
      ...linkStatus(parts.transport),
      raft: withAddresses(raft, parts.config.members),
      disk: facts.disk,
      mysql: {
        ...noServer,
        role: witnessRole,
        reason: 'it runs no MySQL',
        since: this.#since,
        health,
        complaints: [],
      },
      problems: [...admissionProblem(facts), ...roomProblem(facts)],
      snapshots: {
        ...{ isTaking: false, held: [], fault: null, fetching: null, wantedFrom: null },
        ...{ suspicions: {}, readers: [], logHold: this.#logHold },
      },
    };
  }
}

function publishView({ config, raft, transport, proxy }: Parts): void {
  const { node: self, members } = config;
  proxy.setView({
    ...otherNodesView(config, raft, transport),
    ...proxyView({ self, members, mysqlPort: 0, raft: raft.status, role: { kind: 'undecided' } }),
  });
}
