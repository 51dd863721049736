import { execFileSync, spawnSync } from 'node:child_process';

export const hasFirewall: boolean = spawnSync('nft', ['--version']).status === 0;

let tables = 0;

/** Drops the packets that match this rule of nftables. Only for programs of `own-network.ts`. */
export function dropPackets(match: string): Disposable {
  tables += 1;
  const table = `table inet binraft_test_${tables}`;
  execFileSync('nft', [
    `${table} { chain arrivals { type filter hook input priority 0; ${match} drop; }; }`,
  ]);
  return { [Symbol.dispose]: () => void execFileSync('nft', [`delete ${table}`]) };
}
