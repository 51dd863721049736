import { logIndex, nodeId } from '../../../raft/core/types.ts';
import {
  type Cut,
  type Direction,
  type FaultEvent,
  type Network,
  PartitionShape,
  partition,
  pickFrom,
  randomOf,
  type Simulation,
} from '../kernel/index.ts';
import type { Refuser } from '../kernel/network.ts';
import type { RaftCluster } from './raft-cluster.ts';
import type { RaftMember } from './raft-member.ts';

type FaultRandom = ReturnType<typeof randomOf>;

export interface RaftFaultsOptions {
  readonly simulation: Simulation;
  readonly network: Network;
  readonly cluster: RaftCluster<RaftMember>;
  /** Counts what really happened. */
  readonly count: (what: string) => void;
  readonly clockSkewPermille: number;
}

type FaultAction = (faults: RaftFaults, fault: FaultEvent, random: FaultRandom) => void;

/** HAZARDS N1, N3, N5, N6, N7, N9, N11: each name and what it does. */
const actions = {
  crash: (faults, fault, random) => faults.crash(faults.any(random), fault),
  'crash-leader': (faults, fault) => faults.crash(faults.leader(), fault),
  'crash-mid-step': (faults, _fault, random) => faults.crashMidStep(random),
  'crash-majority': (faults, fault, random) => faults.crashMany(fault, random, faults.majority),
  'crash-all': (faults, fault, random) => faults.crashMany(fault, random, Infinity),
  'crash-starting': (faults, fault, random) => faults.crashTwice(fault, random),
  pause: (faults, fault, random) => faults.pause(faults.any(random), fault),
  'pause-leader': (faults, fault) => faults.pause(faults.leader(), fault),
  'partition-halves': (faults, fault, random) => faults.cut('halves', fault, random),
  'partition-isolate': (faults, fault, random) => faults.cut('isolate', fault, random),
  'partition-bridge': (faults, fault, random) => faults.cut('bridge', fault, random),
  'partition-ring': (faults, fault, random) => faults.cut('ring', fault, random),
  'partition-deaf': (faults, fault, random) => faults.cut('deaf', fault, random),
  'partition-mute': (faults, fault, random) => faults.cut('mute', fault, random),
  'partition-one-way': (faults, fault, random) => faults.cut('one-way', fault, random),
  'partition-left-behind': (faults, fault, random) => faults.leaveBehind(fault, random),
  'partition-flapping': (faults, fault, random) => faults.flap(fault, random),
  clog: (faults, fault, random) => faults.clog(fault, random),
  'disk-hang': (faults, fault, random) => faults.hang(faults.any(random), fault),
  'disk-hang-leader': (faults, fault) => faults.hang(faults.leader(), fault),
  'disk-error': (faults, _fault, random) => faults.failDisk(faults.leaderOr(random)),
  'disk-damage': (faults, _fault, random) => faults.damage(random),
  'disk-rollback': (faults, fault, random) => faults.rollBack(fault, random),
  clock: (faults, _fault, random) => faults.changeClock(random),
  transfer: (faults, _fault, random) => faults.transfer(random),
  abdicate: (faults) => faults.abdicate(),
  'forgetful-voters': (faults, fault, random) => faults.forgetfulVoters(fault, random),
  'late-timeout-now': (faults, fault, random) => faults.lateTimeoutNow(fault, random),
  'campaign-in-vain': (faults, fault, random) => faults.campaignInVain(fault, random),
  unelectable: (faults, fault, random) => faults.makeUnelectable(fault, random),
  'member-add': (faults) => faults.changeMembers((cluster) => cluster.add('voter')),
  'member-witness': (faults) => faults.changeMembers((cluster) => cluster.add('witness')),
  'member-remove': (faults, _fault, random) =>
    faults.changeMembers((cluster) => cluster.remove([faults.leaderOr(random).id])),
  'member-shrink': (faults, _fault, random) =>
    faults.changeMembers((cluster) =>
      cluster.remove([faults.leaderOr(random).id, faults.any(random).id]),
    ),
  'member-swap': (faults, _fault, random) =>
    faults.changeMembers((cluster) => cluster.swap(faults.leaderOr(random).id)),
  'member-replace': (faults, _fault, random) =>
    faults.changeMembers((cluster) => cluster.replace(faults.leaderOr(random).id)),
  'partition-rejecting': (faults, fault, random) => faults.reject(fault, random),
} satisfies Readonly<Record<string, FaultAction>>;

export const faultKinds: readonly string[] = Object.keys(actions);

/** Carries out the faults of a plan on whoever is there when they come. */
export class RaftFaults {
  readonly #options: RaftFaultsOptions;

  constructor(options: RaftFaultsOptions) {
    this.#options = options;
  }

  /** To be called when the moment of the fault has come. */
  inject(fault: FaultEvent): void {
    const action: FaultAction | undefined = Object.entries(actions).find(
      ([kind]) => kind === fault.kind,
    )?.[1];
    if (action === undefined) throw new RangeError(`${fault.kind} is not a fault of this scenario`);
    this.#options.simulation.log('fault', `${fault.kind} for ${fault.forMs} ms`, 'important');
    action(this, fault, randomOf(fault));
  }

  /** Ends all that still lasts. */
  heal(): void {
    const { network, cluster } = this.#options;
    network.heal();
    for (const member of cluster.members) {
      member.disk.heal();
      member.process?.resume();
      member.process?.dieAfterActs(Infinity);
      member.raft?.setElectable(true);
      member.release();
    }
  }

  // The choice of victims.

  get majority(): number {
    return Math.floor(this.#options.cluster.members.length / 2) + 1;
  }

  any(random: FaultRandom): RaftMember {
    return pickFrom(random, this.#options.cluster.members);
  }

  /** The leader of the newest term among those that run. */
  leader(): RaftMember | undefined {
    return this.#options.cluster.leader;
  }

  leaderOr(random: FaultRandom): RaftMember {
    const other = this.any(random);
    return random.below(0, 2) === 0 ? other : (this.leader() ?? other);
  }

  // The faults.

  crash(member: RaftMember | undefined, { forMs }: FaultEvent): void {
    if (member === undefined) return;
    this.#hit(member, 'crash');
    member.holdDown();
    member.kill('SIGKILL');
    this.#after(forMs, () => member.release());
  }

  crashMidStep(random: FaultRandom): void {
    const member = this.leaderOr(random);
    if (member.process === null) return;
    this.#hit(member, 'crash');
    member.process.dieAfterActs(random.below(0, 12));
  }

  crashMany(fault: FaultEvent, random: FaultRandom, count: number): void {
    const members = [...this.#options.cluster.members];
    for (let left = count; left > 0 && members.length > 0; left -= 1) {
      const [member] = members.splice(random.below(0, members.length), 1);
      this.crash(member, fault);
    }
  }

  /** The second crash falls into the start that follows the first. */
  crashTwice({ forMs }: FaultEvent, random: FaultRandom): void {
    const member = this.any(random);
    this.crash(member, { atMs: 0, kind: '', pick: 0, forMs });
    this.#after(forMs + random.below(0, 250), () => member.kill('SIGKILL while it starts'));
  }

  pause(member: RaftMember | undefined, { forMs }: FaultEvent): void {
    const process = member?.process;
    if (member === undefined || process === undefined || process === null) return;
    this.#hit(member, 'pause');
    process.pause();
    this.#after(forMs, () => process.resume());
  }

  cut(shape: PartitionShape, { forMs }: FaultEvent, random: FaultRandom): void {
    const cut = this.#cut(shape, random);
    this.#after(forMs, () => cut.lift());
  }

  /** A firewall refuses connections, so the node behind it seems to have ended. */
  reject({ forMs }: FaultEvent, random: FaultRandom): void {
    const shape = pickFrom(random, ['isolate', ...Object.values(PartitionShape)] as const);
    const cut = this.#cut(shape, random, 'relay');
    this.#after(forMs, () => cut.lift());
  }

  /** Made and lifted again and again, faster than elections are. */
  flap({ forMs }: FaultEvent, random: FaultRandom): void {
    const { simulation } = this.#options;
    const shape = pickFrom(random, Object.values(PartitionShape));
    const endUs = simulation.nowUs + forMs * 1000;
    const next = (): void => {
      if (simulation.nowUs >= endUs) return;
      const cut = this.#cut(shape, random);
      this.#after(random.below(20, 900), () => {
        cut.lift();
        this.#after(random.below(20, 900), next);
      });
    };
    next();
  }

  /**
   * Isolates the leader with one follower. Once the others have a new leader, the old one rejoins
   * them, and the follower can reach only the old leader.
   */
  leaveBehind({ forMs }: FaultEvent, random: FaultRandom): void {
    const { network, cluster } = this.#options;
    const leader = this.leader();
    const followers = cluster.members.filter((member) => member !== leader);
    if (leader === undefined || followers.length < 2) return;
    this.#hit(leader, 'left-behind');
    const lost = pickFrom(random, followers);
    const others = followers.filter((member) => member !== lost);
    const lostCut = network.cut(between(lost, others));
    const leaderCut = network.cut(between(leader, others));
    this.#after(1000 + random.below(0, 1500), () => {
      leaderCut.lift();
      this.#after(forMs, () => lostCut.lift());
    });
  }

  clog({ forMs }: FaultEvent, random: FaultRandom): void {
    const { network, simulation } = this.#options;
    const [from, to] = [this.leaderOr(random), this.any(random)];
    if (from === to) return;
    this.#hit(from, 'clog');
    network.clog({ from: from.id, to: to.id }, simulation.nowUs + forMs * 1000);
  }

  hang(member: RaftMember | undefined, { forMs }: FaultEvent): void {
    if (member === undefined) return;
    this.#hit(member, 'disk-hang');
    member.disk.hangUntil(this.#options.simulation.nowUs + forMs * 1000);
  }

  failDisk(member: RaftMember): void {
    this.#hit(member, 'disk-error');
    member.disk.failNextWrite();
  }

  damage(random: FaultRandom): void {
    const member = this.leaderOr(random);
    const { firstIndex, lastIndex } = member.disk.content;
    if (!this.#options.cluster.mayRuin(member) || lastIndex < firstIndex) return;
    if (!member.disk.damage(logIndex(random.below(firstIndex, lastIndex + 1)))) return;
    this.#hit(member, 'disk-damage');
    // Found at the next start, or by a read before.
    if (random.below(0, 2) === 0) member.kill('SIGKILL');
  }

  /** Somebody restores a backup of the log's directory, and starts the node on it. */
  rollBack({ forMs }: FaultEvent, random: FaultRandom): void {
    const member = this.leaderOr(random);
    const { cluster } = this.#options;
    if (!cluster.mayRuin(member)) return;
    member.disk.takeCopy();
    this.#after(forMs, () => {
      if (!cluster.mayRuin(member)) return;
      member.kill('SIGKILL');
      if (member.disk.restoreCopy()) this.#hit(member, 'disk-rollback');
    });
  }

  changeClock(random: FaultRandom): void {
    const { clockSkewPermille } = this.#options;
    if (clockSkewPermille === 0) return;
    const member = this.leaderOr(random);
    this.#hit(member, 'clock');
    member.host.setRate(1 + random.below(-clockSkewPermille, clockSkewPermille + 1) / 1000);
    member.host.bumpWallClock(random.below(-100_000, 100_000));
  }

  transfer(random: FaultRandom): void {
    const leader = this.leader();
    if (leader?.raft === undefined || leader.raft === null) return;
    this.#hit(leader, 'transfer');
    const target = random.below(0, 3) === 0 ? null : this.any(random).id;
    leader.raft.transferLeadership(target).catch(() => undefined);
  }

  abdicate(): void {
    const leader = this.leader();
    if (leader === undefined) return;
    this.#hit(leader, 'abdicate');
    leader.raft?.abdicate('the plan says so');
  }

  /**
   * One follower loses its leader and campaigns. Then the other followers restart at once, and lose
   * the leader too, whose lease may still rely on them (R9).
   */
  forgetfulVoters({ forMs }: FaultEvent, random: FaultRandom): void {
    const leader = this.leader();
    const others = this.#options.cluster.members.filter((member) => member !== leader);
    if (leader === undefined || others.length < 2) return;
    this.#hit(leader, 'forgetful-voters');
    const lost = pickFrom(random, others);
    const { network } = this.#options;
    const cut = network.cut(between(leader, [lost]));
    this.#after(500 + random.below(0, 700), () => {
      const whole = network.cut(between(leader, others));
      cut.lift();
      for (const other of others) {
        if (other !== lost) other.restart('SIGKILL, and up again at once');
      }
      this.#after(forMs, () => whole.lift());
    });
  }

  /**
   * The leader is down, and one node's messages are lost whenever it is a candidate, so only its
   * term grows. Its pre-vote requests arrive.
   */
  campaignInVain({ forMs }: FaultEvent, random: FaultRandom): void {
    const { simulation, network, cluster } = this.#options;
    const leader = this.leader();
    const others = cluster.members.filter((member) => member !== leader);
    if (leader === undefined || others.length < 2) return;
    const candidate = pickFrom(random, others);
    this.crash(leader, { atMs: 0, kind: '', pick: 0, forMs });
    const endUs = simulation.nowUs + forMs * 1000;
    let cut: Cut | null = null;
    const poll = (): void => {
      const isOver = simulation.nowUs >= endUs;
      const isCandidate = !isOver && candidate.raft?.status.role === 'candidate';
      if (isCandidate) {
        cut ??= network.cut(others.map(({ id }) => ({ from: candidate.id, to: id })));
      } else {
        cut?.lift();
        cut = null;
      }
      if (!isOver) this.#after(1, poll);
    };
    poll();
  }

  /** The TimeoutNow of an aborted transfer arrives late, while the leader is isolated. */
  lateTimeoutNow({ forMs }: FaultEvent, random: FaultRandom): void {
    const { network, simulation, cluster } = this.#options;
    const leader = this.leader();
    const others = cluster.members.filter((member) => member !== leader);
    if (leader === undefined || leader.raft === null || others.length < 2) return;
    this.#hit(leader, 'late-timeout-now');
    const target = pickFrom(random, others);
    const lateMs = 2000 + random.below(50, 1000);
    leader.raft.transferLeadership(target.id).catch(() => undefined);
    network.clog({ from: leader.id, to: target.id }, simulation.nowUs + lateMs * 1000);
    this.#after(lateMs + random.below(0, 30), () => {
      const cut = network.cut(between(leader, others));
      this.#after(forMs, () => cut.lift());
    });
  }

  /** HAZARDS N9. */
  changeMembers(change: (cluster: RaftCluster<RaftMember>) => void): void {
    this.#options.count('member-change-asked');
    change(this.#options.cluster);
  }

  makeUnelectable({ forMs }: FaultEvent, random: FaultRandom): void {
    const member = this.leaderOr(random);
    this.#hit(member, 'unelectable');
    member.raft?.setElectable(false);
    this.#after(forMs, () => member.raft?.setElectable(true));
  }

  #cut(shape: PartitionShape, random: FaultRandom, refuser: Refuser | null = null): Cut {
    const { network, cluster } = this.#options;
    const focus = this.leaderOr(random);
    this.#hit(focus, 'partition');
    const hosts = cluster.members.map(({ id }) => id);
    return network.cut(partition({ shape, hosts, focus: focus.id, random }), refuser);
  }

  #hit(member: RaftMember, what: string): void {
    const { count } = this.#options;
    count(what);
    count('faults');
    if (member.isLeader) count('leader-hits');
  }

  #after(ms: number, run: () => void): void {
    this.#options.simulation.after(ms * 1000, run);
  }
}

function between(one: RaftMember, others: readonly RaftMember[]): Direction[] {
  return others.flatMap(({ id }) => [
    { from: one.id, to: id },
    { from: id, to: one.id },
  ]);
}

export const strangerId: ReturnType<typeof nodeId> = nodeId('stranger');
