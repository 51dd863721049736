import type { ScratchCluster } from '../../scratch/scratch-cluster.ts';
import type { PolledCluster } from '../../scratch/serving-leader.ts';

/** The cluster, as a nemesis sees it. */
export interface NemesisSite extends PolledCluster {
  readonly network: FaultNetwork;
  /** Null while the node process is not running. */
  nodePid(id: string): number | null;
}

/** A cluster whose nodes a nemesis can also stop, start and query. */
export interface OperatedSite
  extends NemesisSite,
    Pick<ScratchCluster, 'node' | 'target' | 'kill' | 'start' | 'logOf'> {
  /** `snapshots.heldLogMiB` of the nodes. */
  readonly heldLogMiB: number;
}

/** A fault in the traffic from one node to another, in that direction only. */
export interface FaultyLink {
  readonly from: string;
  readonly to: string;
  /** `sessions`: only the connections on which one node's proxy passes sessions on to another. */
  readonly traffic: 'everything' | 'sessions';
  /** The share of lost packets. 1000 cuts the link. */
  readonly lostPermille: number;
  readonly delayMs: number;
}

/** The observed state of a link. */
export interface LinkProof {
  readonly link: FaultyLink;
  readonly confirmed: boolean;
  /** The observation in words, such as the number of dropped packets. */
  readonly evidence: string;
}

/** The links between nodes. The connections of clients are never affected. */
export interface FaultNetwork extends AsyncDisposable {
  readonly kind: 'namespaces' | 'link-proxies';
  /** Replaces all link faults. A link that is not listed works. */
  apply(faults: readonly FaultyLink[]): Promise<void>;
  /** Checks that each faulty link really drops or delays its traffic. */
  prove(): Promise<readonly LinkProof[]>;
  /** Checks that every link carries traffic again. */
  proveHealed(): Promise<readonly LinkProof[]>;
}

/** The beginning or the end of a fault. */
export interface FaultEvent {
  /** `performance.now()` of the runner's process. */
  readonly atMs: number;
  /** The fault's number in the plan. */
  readonly fault: number;
  /** The kind, such as `partition` or `kill`. */
  readonly nemesis: string;
  /** The variant, such as `leader-in-minority`. */
  readonly variant: string;
  readonly phase: 'begin' | 'end';
  /** The affected nodes, and the evidence. */
  readonly detail: string;
  /** A short description of the event for users. */
  readonly headline?: string;
  /** The kernel, the link proxies or the nodes showed that the fault really began or ended. */
  readonly confirmed: boolean;
  /** A majority of the nodes stays running and connected, so the cluster must keep serving. */
  readonly isMajorityWhole: boolean;
  /** Of an aimed fault: whether it began while the work at which it aimed was under way. */
  readonly isHit?: boolean;
  /** Of a fault with readers of its own: how many of them missed an acknowledged write. */
  readonly staleReads?: number;
}
