import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { runInOwnNetwork } from '../support/own-network.ts';

const messages: Readonly<Record<string, RegExp>> = {
  'no CA': /NODE_UNVERIFIED: .*`binraft [\w-]+ \.\.\. --ca-file ca\.pem`/,
  'another CA': /certificate.*--ca-file/,
  'another name': /certificate.*--ca-file/,
  verified: /does not know this password|the login has arrived/,
};

test('a command sends a password to another host only if a CA verifies it', () => {
  const program = fileURLToPath(new URL('unverified-node.ts', import.meta.url));
  const lines = runInOwnNetwork(program, []).trim().split('\n');
  expect(lines).toHaveLength(14);
  for (const line of lines) {
    const { what, hasLogin, errors } = JSON.parse(line);
    expect.soft(hasLogin, line).toBe(what === 'verified');
    expect.soft(errors, line).toMatch(messages[what] ?? /^$/);
  }
});
