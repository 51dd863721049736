import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { lastResortMs } from '../support/eventually.ts';

export type ZabbixApi = <Result>(method: string, params: object) => Promise<Result>;

const trapperPort = 10_051;

/** Logs in to the front end's JSON-RPC API as the user that every new Zabbix has. */
export async function openZabbixApi(port: number): Promise<ZabbixApi> {
  let auth: string | null = null;
  const call: ZabbixApi = async (method, params) => {
    const response = await fetch(`http://127.0.0.1:${port}/api_jsonrpc.php`, {
      method: 'POST',
      headers: { 'content-type': 'application/json-rpc' },
      body: JSON.stringify({ jsonrpc: '2.0', id: 1, method, params, auth }),
      signal: AbortSignal.timeout(lastResortMs),
    });
    const { result, error } = JSON.parse(await response.text());
    if (error !== undefined) throw new Error(`${method}: ${error.message} ${error.data}`);
    return result;
  };
  auth = await call<string>('user.login', { username: 'Admin', password: 'zabbix' });
  return call;
}

/** Sends a value to the Zabbix server, as `zabbix_sender` does. The server stores it later. */
export async function sendValue(host: string, key: string, value: string): Promise<void> {
  const body = Buffer.from(
    JSON.stringify({ request: 'sender data', data: [{ host, key, value }] }),
  );
  const length = Buffer.alloc(8);
  length.writeUInt32LE(body.length);
  const signal = AbortSignal.timeout(lastResortMs);
  const socket = connect({ host: '127.0.0.1', port: trapperPort, signal });
  socket.write(Buffer.concat([Buffer.from('ZBXD\u0001'), length, body]));
  assert.match(await readText(socket), /processed: 1;/);
}
