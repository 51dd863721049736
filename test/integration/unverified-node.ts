import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { scaledDeadline } from '../../base/deadline.ts';
import { TlsAcceptor } from '../../base/tls-acceptor.ts';
import {
  authorityCertificate,
  newKeys,
  pemOf,
  type Signer,
  serverCertificate,
  withoutEnd,
} from '../../base/x509.ts';
import { makeOtherHost } from '../support/other-host.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// Runs in an isolated network. Mocks of an admin port and a SQL port listen at 10.77.0.1, and
// commands run on another host. Prints for each command whether a mock was sent a login.

const host = '10.77.0.1';
const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
using other = await makeOtherHost(`${host}/24`, '10.77.0.2/24');
using directory = temporaryDirectory();

const signerOf = (organization: string): Signer => ({
  name: { organization, common: 'CA' },
  ...newKeys(),
});
const signers = { cluster: signerOf('binraft'), company: signerOf('company') };
for (const [name, signer] of Object.entries(signers))
  writeFileSync(join(directory.path, `${name}.pem`), authorityCertificate(signer));
writeFileSync(join(directory.path, 'password'), 'secret\n');

let shown = { cert: '', key: '' };
let hasLogin = false;

function show(signer: Signer, name: string): void {
  const { publicKey, privateKey } = newKeys();
  const owner = { subject: { organization: 'x', common: name }, publicKey, validity: withoutEnd };
  shown = { cert: serverCertificate(owner, [name], signer), key: pemOf(privateKey) };
}

function secure(socket: Socket, serve: (secured: Socket) => void): void {
  new TlsAcceptor(shown, () => undefined).accept(socket, (secured) =>
    serve(secured.on('error', () => undefined)),
  );
}

const http = createHttpServer((request, response) => {
  hasLogin ||= request.headers.authorization !== undefined;
  response.writeHead(401).end('{}');
});
const adminPort = createServer((socket) => {
  socket.on('error', () => undefined);
  socket.once('readable', () => {
    const first: Buffer | null = socket.read();
    if (first === null) return;
    socket.unshift(first);
    const tlsHandshake = 22;
    if (first[0] === tlsHandshake) secure(socket, (secured) => http.emit('connection', secured));
    else http.emit('connection', socket);
  });
});

const packet = (sequence: number, text: string): Buffer =>
  Buffer.from(`${String.fromCharCode(text.length, 0, 0, sequence)}${text}`, 'latin1');
const sqlPort = createServer((socket) => {
  const greeting = `\n8.4.0\0\x01\0\0\0saltsalt\0\x00\x8a\xff\0\0\0\0\0${'\0'.repeat(10)}saltsaltsalt\0`;
  socket.on('error', () => undefined).write(packet(0, greeting));
  socket.once('readable', () => {
    const tlsRequestBytes = 36;
    socket.read(tlsRequestBytes);
    secure(socket, (secured) =>
      secured.once('data', () => {
        hasLogin = true;
        secured.end(packet(3, '\xff\x15\x04#28000the login has arrived'));
      }),
    );
  });
});
await once(adminPort.listen(7105, host), 'listening');
await once(sqlPort.listen(7101, host), 'listening');

/** `line` may begin with variables of the environment. */
async function report(what: string, line: string): Promise<void> {
  hasLogin = false;
  const words = `${line} --password-file password`.split(' ');
  const variables = words.filter((word) => word.includes('='));
  const command = [process.execPath, main, ...words.slice(variables.length)];
  const [nsenter = '', ...there] = other.launcher;
  const errors = await new Promise<string>((resolve) =>
    execFile(
      nsenter,
      [...there, 'env', ...variables, ...command],
      { cwd: directory.path, timeout: scaledDeadline(10_000) },
      (_error, _output, printed) => resolve(printed),
    ),
  );
  process.stdout.write(`${JSON.stringify({ what, hasLogin, errors })}\n`);
}

const [admin, sql] = [`--admin ${host}:7105`, `--cluster ${host}:7101`];
show(signers.cluster, host);
for (const line of [
  ...['status', 'install-once shop', 'backup target'].map((name) => `${name} ${admin}`),
  ...['bench', 'fault-test'].map((name) => `${name} ${sql}`),
  `changes --nodes ${host}:7101`,
])
  await report('no CA', line);
await report('another CA', `status ${admin} --ca-file company.pem`);
await report('another CA', `bench ${sql} --ca-file company.pem`);
await report('verified', `status ${admin} --ca-file cluster.pem`);
await report('verified', `BINRAFT_CA_FILE=cluster.pem status ${admin}`);
show(signers.cluster, 'behind-a-load-balancer');
await report('verified', `BINRAFT_CA_FILE=cluster.pem bench ${sql}`);
show(signers.company, 'localhost');
await report('another name', `status ${admin} --ca-file company.pem`);
await report('another name', `bench ${sql} --ca-file company.pem`);
show(signers.company, host);
await report('verified', `bench ${sql} --ca-file company.pem`);
adminPort.close();
sqlPort.close();
