import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { encodePutAnswer, encodeStatus } from '../etcd-wire.ts';
import { readMemberSettings } from '../member-settings.ts';
import { putService } from '../put-service.ts';
import { serveUnary } from '../unary-server.ts';
import { ByteQuorum, followOn } from './byte-quorum.ts';

// `put-member.ts <settings as JSON>` runs one of three members. The first member accepts puts, and
// is started last. It has the API of a Raft member, but guarantees only that the bytes are on two
// of the three disks.

const requestBytesMax = 1024 * 1024;
const leader = 'n1';
const ofNoElection = { leaderId: 1n, term: 1n };

async function main(): Promise<void> {
  const { id, directory, ports, clientPort } = readMemberSettings(process.argv[2]);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const path = join(directory, 'bytes');
  const followers = Object.entries(ports).filter(([other]) => other !== leader);
  const followerPorts = followers.map(([, port]) => port);
  const quorum = id === leader ? await ByteQuorum.connect(followerPorts, path) : null;
  if (quorum === null) await followOn(ports[id] ?? 0, path);
  let acknowledged = 0;
  const put = async (request: Uint8Array): Promise<Uint8Array> => {
    if (quorum === null) throw new Error(`puts are for ${leader}`);
    await quorum.append(request);
    acknowledged += 1;
    return encodePutAnswer({ revision: acknowledged, term: 1 });
  };
  const status = (): Uint8Array =>
    encodeStatus({
      ...ofNoElection,
      memberId: BigInt(id.slice(1)),
      index: BigInt(acknowledged),
    });
  await serveUnary({
    port: clientPort,
    requestBytesMax,
    handlers: new Map([
      [putService.put.path, put],
      [putService.status.path, () => Promise.resolve(status())],
    ]),
  });
}

await main();
