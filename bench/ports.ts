import { localPorts } from '../cli/setup/local-cluster.ts';

/** The ports of a benchmark. All are on loopback, and below the ephemeral range. */
export interface BenchPorts {
  /**
   * The value of `binraft up --base-port`. Node i, of up to seven, is at this plus i times 100.
   */
  readonly binraftBase: number;
  /** The client, admin and group ports of a peer's server 1, 2 or 3. */
  server(number: number): ServerPorts;
  /** The port of a proxy in front of a server. */
  readonly frontEnd: number;
  /** Where the three nodes or servers of a contender reach each other. No load goes there. */
  readonly betweenNodes: readonly number[];
}

export interface ServerPorts {
  readonly mysql: number;
  readonly admin: number;
  readonly group: number;
}

export const defaultBasePort = 20_000;
/** Leaves space for the ports of seven binraft nodes. */
const serversOffset = 800;
/** Up to ten systems run side by side. Each has a slot of this many ports in every hundred. */
const slotPorts = 10;
/** How many ports are used from the base on. */
export const portsUsed = 900;

export function benchPorts(basePort: number, slot = 0): BenchPorts {
  const binraftBase = basePort + slot * slotPorts;
  const server = (number: number): ServerPorts => {
    const first = binraftBase + serversOffset + number * 3 - 2;
    return { mysql: first, admin: first + 1, group: first + 2 };
  };
  return {
    binraftBase,
    server,
    frontEnd: binraftBase + serversOffset,
    betweenNodes: [1, 2, 3].flatMap((number) => [
      localPorts(binraftBase, number).raft,
      localPorts(binraftBase, number).forwardReadWrite,
      server(number).group,
      server(number).admin,
    ]),
  };
}
