import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import * as fc from 'fast-check';
import type { Connection } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { accountsFor } from '../../mysql-bridge/formats/protocol/account-hosts.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { runInOwnNetwork } from '../support/own-network.ts';
import { accountBy, scalarOf, serve, startAppServer, startProxy } from './proxy-support.ts';

// Compares the host matching of accounts directly at MySQL and through a proxy, whose clients all
// appear local to MySQL.

interface Caller {
  readonly port: number;
  readonly user: string;
  /** This client's own address. */
  readonly from: string;
}

async function logIn({ port, user, from }: Caller): Promise<Connection> {
  const host = from.includes(':') ? '::1' : '127.0.0.1';
  const stream = connect({ host, port, localAddress: from });
  const connection = await createConnection({ stream, user, password: 'p' });
  connection.on('error', () => undefined);
  return connection;
}

/** Returns the account that the login gets, or its error. */
async function accountOf(caller: Caller): Promise<string> {
  return await accountBy(() => logIn(caller));
}

const anywhere = { host: '::', port: 0 };
const addresses = {
  readWrite: anywhere,
  readOnly: anywhere,
  forwardReadWrite: anywhere,
  forwardReadOnly: anywhere,
};

test("the host of an account is matched against the client's address, as on a plain server", async () => {
  await using server = await startAppServer(1);
  await using proxy = await startProxy({ addresses, ...server.logins });
  serve(proxy, server);
  const root = await server.connect();
  const accounts = ['near@127.0.0.1', 'near2@127.0.0.0/30', 'all@%', 'both@%', 'both@127.0.0.1'];
  for (const account of [...accounts, 'far@10.%', 'split@%', 'split@::1']) {
    const [user, host] = account.split('@');
    await root.query("CREATE USER ?@? IDENTIFIED BY 'p'", [user, host]);
  }

  const { readOnly, readWrite } = proxy.proxy.ports;
  for (const port of [readWrite, readOnly]) {
    for (const user of ['near', 'near2', 'all', 'both', 'far', 'nobody']) {
      for (const from of ['127.0.0.1', '127.0.0.2', '127.0.0.9']) {
        const plain = await accountOf({ port: server.server.port, user, from });
        expect(`${user} ${from} ${await accountOf({ port, user, from })}`).toBe(
          `${user} ${from} ${plain}`,
        );
      }
    }
    const denied = (user: string): string =>
      `Access denied for user '${user}'@'::1' (using password: YES)`;
    const answers = {
      near: denied('near'),
      all: 'all@%',
      both: 'both@%',
      far: denied('far'),
      split: denied('split'),
    };
    for (const [user, answer] of Object.entries(answers)) {
      expect(await accountOf({ port, user, from: '::1' })).toBe(answer);
    }
  }

  const connection = await logIn({ port: readWrite, user: 'all', from: '::1' });
  await connection.changeUser({ user: 'both', password: 'p' });
  expect(await scalarOf(connection, 'SELECT CURRENT_USER()')).toBe('both@%');
  await expect(connection.changeUser({ user: 'split', password: 'p' })).rejects.toThrow(
    "Access denied for user 'split'@'::1'",
  );
});

const clients = ['127.0.0.1', '127.0.0.5', '127.129.0.15'];
const networks = ['0.0.0.0', '64.0.0.0', '127.0.0.0', '127.128.0.0', '127.0.0.4', ...clients];
const masks = [
  ...['', '/', '/0', '/1', '/2', '/8', '/9', '/30', '/32', '/33', '/8/8', '/-0', '/8x', '/%'],
  ...['0.0.0.0', '128.0.0.0', '255.0.0.0', '255.0.255.0', '255.255.255.255'].map(
    (one) => `/${one}`,
  ),
];
const writtenHosts = networks.flatMap((network) => masks.map((mask) => network + mask));

/** A host in which something is inserted at one place, or replaces a few characters there. */
const changedHost = fc
  .tuple(
    fc.constantFrom(...clients, '127.0.0.0/8', '0.0.0.0/1', '127.0.0.0/255.0.0.0'),
    fc.nat(12),
    fc.constantFrom(0, 0, 1, 1, 2, 20),
    fc.constantFrom('%', '%', '%', '_', '_', '%%', '_%', '%_', '0', '000', '+', '-', ' ', '\\'),
  )
  .map(([host, at, replaced, text]) => host.slice(0, at) + text + host.slice(at + replaced));

test('generated hosts match and rank as on a plain server, also at the proxy', async () => {
  await using server = await startAppServer(1);
  await using proxy = await startProxy({ addresses, ...server.logins });
  serve(proxy, server);
  const root = await server.connect();
  // With an account for every host, the server looks at the user before it refuses a client.
  await root.query("CREATE USER anybody@'%' ACCOUNT LOCK");
  const create = (user: string, host: string): Promise<unknown> =>
    root.query("CREATE USER IF NOT EXISTS ?@? IDENTIFIED BY 'p'", [user, host]);
  const isMysql8 = String(await scalarOf(root, 'SELECT @@version')).startsWith('8.');
  const faults: string[] = [];
  /** Returns whether the plain server admits the user. */
  const compare = async (user: string, from: string): Promise<boolean> => {
    const [rows] = await root.query('SELECT user, host FROM mysql.user WHERE user = ?', [user]);
    const accounts = rows as { user: string; host: string }[];
    const plain = await accountOf({ port: server.server.port, user, from });
    const proxied = await accountOf({ port: proxy.proxy.ports.readWrite, user, from });
    const expected = accountsFor(accounts, { user, address: from }, isMysql8).map(
      (one) => `${user}@${one.host}`,
    );
    const isAdmitted = plain.startsWith(`${user}@`);
    // Whether this host admits anybody is left to the server.
    const isExpected = isAdmitted
      ? expected.includes(plain)
      : expected.every((name) => !isMysql8 && /@0\.0\.0\.0\/-?0+$/.test(name));
    if (!isExpected || (isAdmitted ? proxied !== plain : proxied.startsWith(`${user}@`)))
      faults.push(
        JSON.stringify({ from, hosts: accounts.map(({ host }) => host), plain, proxied, expected }),
      );
    return isAdmitted;
  };

  const admitting = new Set<string>();
  const changedHosts = await fc.sample(changedHost, { numRuns: 200 });
  for (const [at, host] of [...new Set([...writtenHosts, ...changedHosts])].entries()) {
    await create(`one${at}`, host);
    for (const from of clients) if (await compare(`one${at}`, from)) admitting.add(host);
  }
  const groups = fc.shuffledSubarray([...admitting], { minLength: 2, maxLength: 4 });
  for (const [at, hosts] of (await fc.sample(groups, { numRuns: 120 })).entries()) {
    for (const host of hosts) await create(`many${at}`, host);
    for (const from of clients) await compare(`many${at}`, from);
  }

  expect(faults).toEqual([]);
  expect(admitting).toContain('0.0.0.0/1');
});

test("an account for the node's network admits only clients from that network", () => {
  const program = fileURLToPath(new URL('account-networks.ts', import.meta.url));
  expect(runInOwnNetwork(program, ['10.77.0.1/24'])).toMatchInlineSnapshot(`
    "near from 10.77.0.5: near@10.%
    near from 10.78.0.5: near@10.%
    near from 192.168.1.7: Access denied for user 'near'@'192.168.1.7' (using password: YES)
    subnet from 10.77.0.5: subnet@10.77.0.0/24
    subnet from 10.78.0.5: Access denied for user 'subnet'@'10.78.0.5' (using password: YES)
    subnet from 192.168.1.7: Access denied for user 'subnet'@'192.168.1.7' (using password: YES)
    both from 10.77.0.5: both@10.77.0.%
    both from 10.78.0.5: both@%
    both from 192.168.1.7: both@%
    node from 10.77.0.5: Access denied for user 'node'@'10.77.0.5' (using password: YES)
    node from 10.78.0.5: Access denied for user 'node'@'10.78.0.5' (using password: YES)
    node from 192.168.1.7: Access denied for user 'node'@'192.168.1.7' (using password: YES)
    split from 10.77.0.5: split@%
    split from 10.78.0.5: split@%
    split from 192.168.1.7: split@%
    other from 10.77.0.5: Access denied for user 'other'@'10.77.0.5' (using password: YES)
    other from 10.78.0.5: Access denied for user 'other'@'10.78.0.5' (using password: YES)
    other from 192.168.1.7: Access denied for user 'other'@'192.168.1.7' (using password: YES)
    split from 10.77.0.5: split@%
    split from 10.78.0.5: split@%
    split from 192.168.1.7: split@%
    local through 127.0.0.7: local@localhost
    local through 10.77.0.1: Access denied for user 'local'@'10.77.0.1' (using password: YES)
    "
  `);
});
