import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ByteWriter, concatBytes, fromUtf8, utf8 } from '../../../../base/bytes.ts';
import { Capability } from '../../../../mysql-bridge/formats/protocol/constants.ts';
import {
  readGreetingAnswer,
  writeHandshakeResponse,
} from '../../../../mysql-bridge/formats/protocol/handshake.ts';
import { encodePacket } from '../../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { asksForTls } from '../../../../mysql-bridge/formats/protocol/tls-request.ts';
import { SecureLogin } from '../../../../proxy/core/login/secure-login.ts';
import { answer, command, modern, query } from '../wire.ts';

// A log-in over TLS as both of its sides see it. `→`: from the client to its session; `←`: back.

const zeros = new Uint8Array(20);
const password = utf8('secret\0');
const fullLogin = Uint8Array.of(1, 4);
const key = concatBytes([Uint8Array.of(1), utf8('PEM')]);
const ok = Uint8Array.of(0, 0, 0, 2, 0, 0, 0);
const denied = concatBytes([Uint8Array.of(0xff, 0x15, 4), utf8('#28000no')]);

function switchTo(plugin: string): Uint8Array {
  return new ByteWriter().u8(0xfe).nulTerminated(plugin).bytes(zeros).u8(0).finish();
}

/** Runs a login with a readable stand-in for RSA, and a nonce of zeros that masks nothing. */
class Dialogue {
  readonly #login = new SecureLogin({
    nonce: zeros,
    packetBytesMax: 1000,
    seal: (pem, masked) => (masked.length > 200 ? null : concatBytes([utf8(`${pem}:`), masked])),
  });
  readonly lines: string[] = [];

  static begun(): Dialogue {
    const dialogue = new Dialogue();
    dialogue.client(2, answer().subarray(4));
    dialogue.lines.length = 0;
    return dialogue;
  }

  client(sequence: number, payload: Uint8Array): this {
    return this.clientBytes(encodePacket(payload, sequence));
  }

  clientBytes(bytes: Uint8Array): this {
    for (const effect of this.#login.fromClient(bytes)) this.#record(effect);
    return this;
  }

  server(sequence: number, payload: Uint8Array): this {
    for (const effect of this.#login.fromSession(encodePacket(payload, sequence))) {
      this.#record(effect);
    }
    return this;
  }

  again(): this {
    this.#login.logInAgain();
    return this;
  }

  #record(effect: ReturnType<SecureLogin['fromClient']>[number]): void {
    if (effect.kind === 'refuse') this.lines.push(`refused ${effect.sequence} ${effect.code}`);
    else {
      const arrow = effect.kind === 'to-session' ? '→' : '←';
      this.lines.push(`${arrow} ${effect.bytes[3]} ${readable(effect.bytes.subarray(4))}`);
    }
  }
}

function readable(payload: Uint8Array): string {
  return JSON.stringify(fromUtf8(payload)).slice(1, -1).replaceAll('\\u00', '\\');
}

test('the scramble of a cached password passes, with the sequence numbers that each side expects', () => {
  const dialogue = Dialogue.begun().server(2, Uint8Array.of(1, 3)).server(3, ok);
  expect(dialogue.lines).toEqual(['← 3 \\01\\03', `← 4 ${readable(ok)}`]);
});

test('in full authentication, the password reaches the server only encrypted with its key', () => {
  const dialogue = Dialogue.begun()
    .server(2, fullLogin)
    .client(4, password)
    .server(4, key)
    .server(6, ok)
    .clientBytes(query('SELECT 1'));
  expect(dialogue.lines).toEqual([
    '← 3 \\01\\04',
    '→ 3 \\02',
    '→ 5 PEM:secret\\00',
    `← 5 ${readable(ok)}`,
    '→ 0 \\03SELECT 1',
  ]);
});

test("a wrong password gets the server's own error", () => {
  const dialogue = Dialogue.begun().server(2, fullLogin).client(4, password).server(4, key);
  dialogue.lines.length = 0;
  expect(dialogue.server(6, denied).lines).toEqual([`← 5 ${readable(denied)}`]);
});

test('an empty password needs no key', () => {
  const dialogue = Dialogue.begun().server(2, fullLogin).client(4, Uint8Array.of(0)).server(4, ok);
  expect(dialogue.lines).toEqual(['← 3 \\01\\04', '→ 3 \\00', `← 5 ${readable(ok)}`]);
});

test('sha256_password uses its own request for the public key', () => {
  const dialogue = Dialogue.begun().server(2, switchTo('sha256_password'));
  dialogue.lines.length = 0;
  dialogue.client(4, password).server(4, key).server(6, ok);
  expect(dialogue.lines).toEqual(['→ 3 \\01', '→ 5 PEM:secret\\00', `← 5 ${readable(ok)}`]);
});

test('a change of user is handled as a login, but responses to earlier commands are not', () => {
  const dialogue = Dialogue.begun().server(2, ok);
  const change = command(0x11, 'other\0\0\0');
  dialogue.lines.length = 0;
  dialogue.clientBytes(concatBytes([query('SELECT 1'), change]));
  // This response begins like a request for the password.
  dialogue.server(1, fullLogin).again();
  dialogue.server(1, switchTo('caching_sha2_password')).client(2, utf8('proof'));
  dialogue.server(3, fullLogin).client(4, password).server(5, key).server(7, ok);
  expect(dialogue.lines.filter((line) => !line.includes('caching'))).toEqual([
    '→ 0 \\03SELECT 1',
    '→ 0 \\11other\\00\\00\\00',
    '← 1 \\01\\04',
    '→ 2 proof',
    '← 3 \\01\\04',
    '→ 4 \\02',
    '→ 6 PEM:secret\\00',
    `← 5 ${readable(ok)}`,
  ]);
});

test('an unsolicited cleartext password is removed, so that the server asks for it', () => {
  const response = {
    capabilities: modern,
    packetBytesMax: 1 << 24,
    characterSet: 45,
    user: 'app',
    authResponse: password,
    database: null,
    authPlugin: 'sha256_password',
    attributes: [],
  };
  const login = new SecureLogin({ nonce: zeros, packetBytesMax: 1000, seal: () => null });
  const [first] = login.fromClient(encodePacket(writeHandshakeResponse(response), 2));
  const passed = first?.kind === 'to-session' ? first.bytes : new Uint8Array(0);
  expect(passed[3]).toBe(1);
  expect(readGreetingAnswer(passed.subarray(4))).toMatchObject({
    response: { user: 'app', authResponse: new Uint8Array(0), authPlugin: 'mysql_clear_password' },
  });

  const change = 'app\0\x07secret\0shop\0\x2d\0mysql_clear_password\0\0';
  const dialogue = Dialogue.begun().server(2, ok).clientBytes(command(0x11, change));
  expect(dialogue.lines.at(-1)).toBe(
    '→ 0 \\11app\\00\\00shop\\00-\\00mysql_clear_password\\00\\00',
  );
});

test('a login is refused if it would expose the password, or is malformed', () => {
  const asked = (): Dialogue => Dialogue.begun().server(2, fullLogin);
  const refusals: readonly [Dialogue, string][] = [
    [Dialogue.begun().server(2, switchTo('mysql_clear_password')), 'refused 3 PROXY_ACCESS_DENIED'],
    [asked().client(4, new Uint8Array(300)).server(4, key), 'refused 5 PROXY_ACCESS_DENIED'],
    [asked().client(4, new Uint8Array(2000)), 'refused 5 PROXY_PACKET_TOO_LARGE'],
    [asked().client(4, password).client(5, password), 'refused 6 PROXY_PACKET_MALFORMED'],
    [new Dialogue().client(2, utf8('what?')), 'refused 3 PROXY_PACKET_MALFORMED'],
    [Dialogue.begun().server(2, Uint8Array.of(0xfe)), 'refused 3 PROXY_PACKET_MALFORMED'],
  ];
  for (const [dialogue, refusal] of refusals) {
    expect(dialogue.lines.at(-1)).toBe(refusal);
    expect(dialogue.lines.join()).not.toContain('secret');
    const { length } = dialogue.lines;
    expect(dialogue.client(6, password).server(7, ok).lines).toHaveLength(length);
  }
});

test("a login gives the same result however the client's bytes are split", async () => {
  const packets = concatBytes([answer().subarray(0, 3), Uint8Array.of(2), answer().subarray(4)]);
  const whole = new Dialogue().clientBytes(packets).lines;
  await fc.assert(
    fc.property(fc.nat(packets.length), (at) => {
      const cut = new Dialogue();
      cut.clientBytes(packets.subarray(0, at)).clientBytes(packets.subarray(at));
      expect(cut.lines).toEqual(whole);
    }),
  );
});

test('a request for TLS is known by its length and its flag', () => {
  const request = encodePacket(answer(modern | Capability.ssl).subarray(4, 36), 1);
  expect(asksForTls(request)).toBe(true);
  expect(asksForTls(concatBytes([request, utf8('hello')]))).toBe(true);
  expect(asksForTls(request.subarray(0, 35))).toBe(null);
  expect(asksForTls(request.subarray(0, 3))).toBe(null);
  expect(asksForTls(answer(modern | Capability.ssl))).toBe(false);
  expect(asksForTls(encodePacket(answer(modern).subarray(4, 36), 1))).toBe(false);
});
