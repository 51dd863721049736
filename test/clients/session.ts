import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

/** Longer than the proxy waits for a leader. */
const answerTimeoutMs = 60_000;
const lineLengthMax = 1000;

export interface Login {
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly database: string;
}

/**
 * A client program at work. It reads one statement per line and answers with one line per row,
 * cells between tabs, or with `error …`; then comes the line `end`. It logs in at the first
 * statement. One with `?` is prepared, and given NULL, a decimal, a time, an emoji and two bytes.
 * At an empty line the session goes back to the client's pool, which checks it before the next use.
 */
export class ClientSession implements AsyncDisposable {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;
  readonly #gone: Promise<void>;
  #complaints = '';

  constructor(command: readonly string[], login: Login) {
    const [program = '', ...words] = command;
    const given = ['127.0.0.1', String(login.port), login.user, login.password, login.database];
    this.#child = spawn(program, [...words, ...given]);
    this.#gone = new Promise((resolve) => this.#child.once('close', () => resolve()));
    this.#child.once('error', (error) => {
      this.#complaints += error.message;
    });
    this.#child.stdin.on('error', () => undefined);
    this.#child.stderr.on('data', (chunk: Buffer) => {
      this.#complaints += chunk.toString();
    });
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  async ask(statement: string): Promise<string> {
    const timer = setTimeout(() => {
      this.#complaints += `no answer within ${answerTimeoutMs} ms`;
      this.#child.kill('SIGKILL');
    }, answerTimeoutMs);
    this.#child.stdin.write(`${statement}\n`);
    const answer: string[] = [];
    for (;;) {
      const { value: line, done } = await this.#lines.next();
      if (done === true) answer.push('(the program ended)');
      if (done === true || line === 'end') break;
      answer.push(shortened(line));
    }
    clearTimeout(timer);
    return answer.join('\n');
  }

  /** Ends the program, and returns its standard error. */
  async finish(): Promise<string> {
    this.#child.stdin.end();
    await this.#gone;
    return this.#complaints.trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#gone;
  }
}

function shortened(line: string): string {
  if (line.length <= lineLengthMax) return line;
  return `${line.slice(0, 20)}… (${line.length} characters)`;
}
