import { localPorts } from '../tools/local/local-cluster.ts';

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
const frontEndOffset = 850;
/** How many ports are used from the base on. */
export const portsUsed = 900;

export function benchPorts(basePort: number): BenchPorts {
  const server = (number: number): ServerPorts => {
    const first = basePort + serversOffset + number * 10;
    return { mysql: first, admin: first + 1, group: first + 2 };
  };
  return {
    binraftBase: basePort,
    server,
    frontEnd: basePort + frontEndOffset,
    betweenNodes: [1, 2, 3].flatMap((number) => [
      localPorts(basePort, number).raft,
      server(number).group,
      server(number).admin,
    ]),
  };
}
