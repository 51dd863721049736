import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';

/** Asks a person at the terminal, and shows nothing of the answer; null without a terminal. */
export async function askSecret(question: string): Promise<string | null> {
  const { stdin, stderr } = process;
  if (!stdin.isTTY || !stderr.isTTY) return null;
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const person = createInterface({ input: stdin, output: nowhere, terminal: true });
  person.on('SIGINT', () => process.kill(process.pid, 'SIGINT'));
  stderr.write(question);
  try {
    return await person.question('');
  } finally {
    person.close();
    stderr.write('\n');
  }
}
