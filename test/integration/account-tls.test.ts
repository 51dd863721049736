import { expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { clusterAuthority, tlsIdentity } from '../../node/identity/tls-identity.ts';
import { testServerIdentity } from '../support/mysql-server.ts';
import { accountBy, serve, startAppServer, startProxy } from './proxy-support.ts';

// Log-ins with and without TLS, at the server itself and behind a proxy.

interface Login {
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly isSecure: boolean;
  /** The user to change to after the login. */
  readonly then?: string;
}

/** Returns the account that the login gets, or its error. */
async function accountOf({ port, user, password, isSecure, then }: Login): Promise<string> {
  return await accountBy(async () => {
    const connection = await createConnection({
      host: '127.0.0.1',
      port,
      user,
      password,
      ...(isSecure ? { ssl: { rejectUnauthorized: false } } : {}),
    });
    connection.on('error', () => undefined);
    if (then !== undefined) await connection.changeUser({ user: then, password: 'p' });
    return connection;
  });
}

const freeAccounts: Readonly<Record<string, string>> = {
  free: "IDENTIFIED BY 'p'",
  older: "IDENTIFIED WITH sha256_password BY 'p'",
  bare: "IDENTIFIED BY ''",
  stale: "IDENTIFIED BY 'p' PASSWORD EXPIRE",
};
const secureAccounts: Readonly<Record<string, string>> = {
  secure: "IDENTIFIED BY 'p' REQUIRE SSL",
  old: "IDENTIFIED WITH sha256_password BY 'p' REQUIRE SSL",
  open: "IDENTIFIED BY '' REQUIRE SSL",
  certified: "IDENTIFIED BY 'p' REQUIRE X509",
  named: "IDENTIFIED BY 'p' REQUIRE SUBJECT '/CN=somebody'",
  expired: "IDENTIFIED BY 'p' REQUIRE SSL PASSWORD EXPIRE",
  locked: "IDENTIFIED BY 'p' REQUIRE SSL ACCOUNT LOCK",
};

test('accounts that require TLS admit the same clients as on a plain server', async () => {
  await using server = await startAppServer(1);
  const authority = await clusterAuthority('secret', '12345678');
  await using proxy = await startProxy({
    ...server.logins,
    tls: tlsIdentity({ node: 'n1', tls: null, members: [] }, authority),
    serverTrust: testServerIdentity.trust,
  });
  serve(proxy, server);
  const root = await server.connect();

  const both = async (login: Omit<Login, 'port'>): Promise<void> => {
    const what = JSON.stringify(login);
    for (const name of ['readWrite', 'readOnly'] as const) {
      const answers: string[] = [];
      for (const port of [server.server.port, proxy.proxy.ports[name]]) {
        // Empty the password cache, because a first login takes another path than a cached one.
        await root.query('FLUSH PRIVILEGES');
        const first = await accountOf({ ...login, port });
        answers.push(`${what}: ${first}, ${await accountOf({ ...login, port })}`);
      }
      expect(answers[1]).toBe(answers[0]);
    }
  };
  // The proxy has TLS to the server only once an account asks for it.
  for (const made of [freeAccounts, { ...freeAccounts, ...secureAccounts }]) {
    for (const [user, clauses] of Object.entries(made)) {
      await root.query(`CREATE USER IF NOT EXISTS ${user} ${clauses}`);
    }
    for (const user of [...Object.keys(made), 'nobody']) {
      for (const password of ['p', 'wrong', '']) {
        await both({ user, password, isSecure: true });
      }
      await both({ user, password: 'p', isSecure: false });
    }
  }
  expect(
    await accountOf({
      port: proxy.proxy.ports.readWrite,
      user: 'secure',
      password: 'p',
      isSecure: true,
    }),
  ).toBe('secure@%');
  for (const then of ['free', 'secure', 'old', 'open', 'certified', 'nobody']) {
    await both({ user: 'secure', password: 'p', isSecure: true, then });
    await both({ user: 'free', password: 'p', isSecure: true, then });
    await both({ user: 'free', password: 'p', isSecure: false, then });
  }
  await root.query("ALTER USER secure IDENTIFIED BY 'new'");
  await both({ user: 'secure', password: 'p', isSecure: true });
  await both({ user: 'secure', password: 'new', isSecure: true });
});
