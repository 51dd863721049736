import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mysqldOfSeries } from '../../run/other-mysql.ts';
import { StockMySql } from '../../support/stock-mysql.ts';
import { testPassword } from '../sql.ts';
import { makeCertificate } from './certificate.ts';
import { mountVolume } from './host-volume.ts';
import type { Host, Setup, System } from './system.ts';

/** Starts one MySQL with its default settings, and with the accounts that a new cluster has. */
export async function startPlain(
  stack: AsyncDisposableStack,
  directory: string,
  setup: Setup,
): Promise<System> {
  const mountPoint = join(directory, 'host');
  const volume = await mountVolume(stack, mountPoint, setup);
  const address = '127.0.0.1';
  const tls = setup.hasOwnCertificate ? await makeCertificate(directory) : null;
  const server = await StockMySql.start({
    parent: mountPoint,
    ...(setup.mysqlSeries !== undefined && {
      installation: { mysqldCommand: [mysqldOfSeries(setup.mysqlSeries)], mysqldOptions: [] },
    }),
    options: [
      `--bind-address=${address}`,
      `--tmpdir=${mountPoint}`,
      `--log-error=${join(directory, 'mysqld.log')}`,
      ...(tls === null ? [] : [`--ssl-cert=${tls.certificateFile}`, `--ssl-key=${tls.keyFile}`]),
      ...(setup.plainOptions ?? []),
    ],
  });
  stack.use(server.supervise());
  const root = await server.connect();
  for (const user of ['app', 'administrator']) {
    await root.query(`CREATE USER ${user} IDENTIFIED BY '${testPassword}'`);
    await root.query(`GRANT ALL ON *.* TO ${user} WITH GRANT OPTION`);
    writeFileSync(join(directory, `${user}.password`), testPassword);
  }
  await root.end();
  const host: Host = {
    id: 'mysql',
    address,
    ports: { readWrite: server.port, readOnly: server.port },
    volume,
    mountPoint,
    servicePid: () => server.pid,
    connectRoot: () => server.connect(),
  };
  return {
    name: 'plain',
    directory,
    async healthyHosts() {
      await (await server.connect()).end();
      return [host];
    },
  };
}
