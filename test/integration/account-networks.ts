import { connect } from 'node:net';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { accountBy, serve, startAppServer, startProxy } from './proxy-support.ts';

// Tries logins on a host that must have the address 10.77.0.1, and prints one line for each. A load
// balancer reports the addresses of remote clients.

const hosts = {
  near: ['10.%'],
  subnet: ['10.77.0.0/24'],
  both: ['%', '10.77.0.%'],
  node: ['10.77.0.1'],
  split: ['%', '10.77.0.1'],
  other: ['192.168.1.%'],
};
const clients = ['10.77.0.5', '10.78.0.5', '192.168.1.7'];

await using server = await startAppServer(1);
await using proxy = await startProxy({
  ...server.logins,
  balancers: ['127.0.0.7/32', '10.77.0.1/32'],
});
serve(proxy, server);
const root = await server.connect();
for (const [user, parts] of Object.entries(hosts)) {
  for (const host of parts) await root.query("CREATE USER ?@? IDENTIFIED BY 'p'", [user, host]);
}

const { readWrite: port } = proxy.proxy.ports;

async function tryAll(users: readonly string[]): Promise<void> {
  for (const user of users) {
    for (const client of clients) {
      const stream = connect({ host: '127.0.0.1', port, localAddress: '127.0.0.7' });
      stream.write(`PROXY TCP4 ${client} 10.77.0.1 1234 3306\r\n`);
      const account = await accountBy(() => createConnection({ stream, user, password: 'p' }));
      process.stdout.write(`${user} from ${client}: ${account}\n`);
    }
  }
}

await tryAll(Object.keys(hosts));
// With the hosts of the accounts, the proxy's first connection is the right one for `split`.
proxy.proxy.setAccountHosts(['%', '10.77.0.1']);
await tryAll(['split']);

await root.query("CREATE USER local@localhost IDENTIFIED BY 'p'");
for (const localAddress of ['127.0.0.7', '10.77.0.1']) {
  const stream = connect({ host: '127.0.0.1', port, localAddress });
  stream.write('PROXY TCP4 127.0.0.1 10.77.0.1 1234 3306\r\n');
  const account = await accountBy(() => createConnection({ stream, user: 'local', password: 'p' }));
  process.stdout.write(`local through ${localAddress}: ${account}\n`);
}
