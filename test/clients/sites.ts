import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { BinraftCluster } from '../support/binraft-cluster.ts';
import type { StockMySql } from '../support/stock-mysql.ts';
import { allNodesBack, strikeLeader } from '../support/strike-leader.ts';
import type { Site } from './checks.ts';

export function plainSite(server: StockMySql): Site {
  const { port } = server;
  return {
    ports: () => Promise.resolve({ leader: port, follower: port, readOnly: port }),
    toolLogin: () => Promise.resolve({ user: 'root', password: '', port, binlogPort: port }),
    async administer(statements) {
      const root = await server.connect();
      for (const sql of statements) await root.query(sql);
      await root.end();
    },
    interrupt: () => server.restart(),
    kill: () => server.restart(),
  };
}

export function clusterSite(cluster: BinraftCluster): Site {
  const ports = async (): ReturnType<Site['ports']> => {
    const leader = await cluster.leader();
    const follower = cluster.nodes.find(({ id }) => id !== leader.node);
    if (follower === undefined) throw new Error('a cluster has followers');
    return {
      leader: leader.ports.readWrite,
      follower: follower.readWritePort,
      readOnly: follower.readOnlyPort,
    };
  };
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const account = { user: 'administrator', password };
  return {
    ports,
    async toolLogin() {
      const { follower: port } = await ports();
      const node = cluster.nodes.find(({ readWritePort }) => readWritePort === port);
      return { ...account, port, binlogPort: node?.binlogPort ?? 0 };
    },
    async administer(statements) {
      const administrator = await createConnection({
        host: '127.0.0.1',
        port: (await ports()).leader,
        ...account,
      });
      for (const sql of statements) await administrator.query(sql);
      await administrator.end();
      await cluster.caughtUp();
    },
    async interrupt() {
      await cluster.transfer(null);
    },
    async kill(spared) {
      const { leader } = await ports();
      const other = cluster.nodes.find(({ readWritePort }) => readWritePort !== spared);
      if (leader === spared) await cluster.transfer(other?.id ?? null);
      await strikeLeader(cluster, 'both');
      await allNodesBack(cluster);
    },
  };
}
