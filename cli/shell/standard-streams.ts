import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { visibleLine } from '../../base/visible-text.ts';
import { environment } from '../../node/config/environment.ts';
import { createJsonOutput, createTerminal, type Terminal } from '../text/terminal.ts';

// Commands reach standard output and standard error only through this file, so that nothing they
// print can control the terminal.

const { stdout, stderr } = process;
const display = { noColor: environment.noColor };

export const standardOutput: Terminal = createTerminal(stdout, display);
export const standardError: Terminal = createTerminal(stderr, display);
/** Standard output, for a stream of JSON lines that must wait for its reader. */
export const jsonOutput: Writable = createJsonOutput(stdout);

/** Standard error, if a person is watching it. */
export function operatorTerminal(): Terminal | null {
  return stderr.isTTY ? standardError : null;
}

/** Null if standard output is not a terminal. */
export function outputColumns(): number | null {
  return stdout.columns ?? null;
}

/** False after the reader of a pipe has left. */
export function isOutputOpen(): boolean {
  return stdout.writable;
}

/** Asks a person at the terminal for a yes or no. Scripts have no terminal, and get `inScripts`. */
export async function confirmAtTerminal(question: string, inScripts = true): Promise<boolean> {
  const { stdin } = process;
  if (!stdin.isTTY || !stdout.isTTY) return inScripts;
  const person = createInterface({ input: stdin, output: stdout });
  try {
    // Ctrl-C and Ctrl-D reject the question.
    const answer = await person.question(`${visibleLine(question)} [y/N] `).catch(() => '');
    return /^y(?:es)?$/i.test(answer.trim());
  } finally {
    person.close();
  }
}

/** Prompts at the terminal without echoing the answer. Returns null without a terminal. */
export async function askSecret(question: string): Promise<string | null> {
  const { stdin } = process;
  if (!stdin.isTTY || !stderr.isTTY) return null;
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const person = createInterface({ input: stdin, output: nowhere, terminal: true });
  person.on('SIGINT', () => process.kill(process.pid, 'SIGINT'));
  stderr.write(visibleLine(question));
  try {
    return await person.question('');
  } finally {
    person.close();
    stderr.write('\n');
  }
}
