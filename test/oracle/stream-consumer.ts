import { Writable } from 'node:stream';
import { SystemClock } from '../../base/clock.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { type ChangeEvent, parseEvent } from '../node/changes/change-event.ts';
import type { Find } from './finds.ts';
import { type Program, terminalInto } from './program.ts';
import type { Login } from './sessions.ts';
import { database } from './statement.ts';
import { rebuiltFind, type SelectedTables } from './streamed-rows.ts';

export interface ConsumerOptions {
  readonly program: Program;
  readonly login: Login;
  readonly binlogPorts: readonly number[];
  /** The position before the case. */
  readonly cursor: string;
}

interface Printed {
  readonly events: readonly ChangeEvent[];
  readonly notices: readonly string[];
}

type Request = Partial<Parameters<Program['printChanges']>[0]>;

const clock = new SystemClock();
const missedRows = /a foreign key may have deleted or changed rows of (.*), and MySQL logs/;

/** Keeps the tables of a case from `binraft changes`, as a consumer would. */
export class StreamConsumer {
  readonly finds: Find[] = [];
  /** The refusals with which the stream has ended. */
  readonly refusals: Find[] = [];
  readonly #options: ConsumerOptions;
  /** The events of each table since its creation or its last copy. */
  #events = new Map<string, ChangeEvent[]>();
  /** The tables of which the stream has said that its events do not give their rows. */
  readonly #announced = new Set<string>();
  #isAnyRenamed = false;
  #cursor: string;

  constructor(options: ConsumerOptions) {
    this.#options = options;
    this.#cursor = options.cursor;
  }

  /**
   * Reads the stream to its end, and takes a fresh copy. Both must give these tables, which nobody
   * changes meanwhile.
   */
  async check(selected: SelectedTables): Promise<void> {
    try {
      for (const event of await this.#follow()) this.#take(event);
      const isKept = (name: string): boolean =>
        !this.#announced.has(name) && (this.#events.has(name) || !this.#isAnyRenamed);
      this.#compare('the change stream', selected, isKept);
      // No SELECT can read such a table, so there is no copy either.
      if (selected.values().some(({ rows }) => rows === null)) return;
      const copy = await this.#print({ wantsCopy: true });
      this.#cursor = cursorOf(copy);
      this.#events = new Map(selected.keys().map((name) => [name, []]));
      this.#announced.clear();
      this.#isAnyRenamed = false;
      for (const event of copy.events) this.#take(event);
      this.#compare('the initial copy', selected, () => true);
    } catch (thrown) {
      const kind = `the change stream ends with ${codeOf(thrown) ?? 'an error'}`;
      this.finds.push({ kind, details: [messageOf(thrown)] });
    }
  }

  #compare(origin: string, selected: SelectedTables, isKept: (name: string) => boolean): void {
    for (const name of new Set([...selected.keys(), ...this.#events.keys()])) {
      const sides = { name, events: this.#events.get(name), selected: selected.get(name) };
      const find = isKept(name) ? rebuiltFind(origin, sides) : null;
      if (find !== null) this.finds.push(find);
    }
  }

  /** A consumer may accept missing cascades, but only after an error has told it of them. */
  async #follow(): Promise<readonly ChangeEvent[]> {
    const cursor = this.#cursor;
    const printed = await this.#print({ cursor }).catch(async (thrown: unknown) => {
      if (!missedRows.test(messageOf(thrown))) throw thrown;
      const kind = 'the change stream refuses: MySQL may have run a cascade that it does not log';
      this.refusals.push({ kind, details: [messageOf(thrown)] });
      return await this.#print({ cursor, keepsGoing: true });
    });
    for (const notice of printed.notices)
      for (const name of missedRows.exec(notice)?.[1]?.split(', ') ?? [])
        this.#announced.add(name.replace(`${database}.`, ''));
    this.#cursor = cursorOf(printed);
    return printed.events;
  }

  #take(event: ChangeEvent): void {
    const { op, ddl = '', source } = event;
    const name = source.table;
    if (name === null) return;
    // Comments and strings may hold any words, but none that a case writes holds these.
    const verb = /\b(CREATE|DROP|ALTER|RENAME) +TABLE\b/.exec(ddl)?.[1];
    if (op === 't') this.#events.set(name, []);
    else if (op !== undefined) this.#events.getOrInsert(name, []).push(event);
    else if (verb === 'CREATE') this.#events.getOrInsert(name, []);
    else if (verb === 'DROP') this.#events.delete(name);
    else if (verb !== undefined) this.#announced.add(name);
    // The event has only the first of the names.
    this.#isAnyRenamed ||= /\bRENAME (?!COLUMN|INDEX)/.test(ddl);
  }

  async #print(request: Request): Promise<Printed> {
    const { program, login, binlogPorts } = this.#options;
    const chunks: Buffer[] = [];
    const notices: string[] = [];
    const output = new Writable({
      write: (chunk, _encoding, done) => {
        chunks.push(Buffer.from(chunk));
        done();
      },
    });
    await program.printChanges(
      {
        ...{ tables: [database], cursor: '', wantsCopy: false, keepsGoing: false, name: '' },
        ...{ endsWhenCaughtUp: true, cursorFile: null, account: login },
        // With `nodes`, no admin port is asked.
        admin: { host: '127.0.0.1', port: 0 },
        nodes: binlogPorts.map((port) => ({ host: '127.0.0.1', port })),
        ...request,
      },
      { output, notices: terminalInto(notices), clock, signal: AbortSignal.timeout(120_000) },
    );
    const lines = Buffer.concat(chunks).toString().split('\n').slice(0, -1);
    return { events: lines.map(parseEvent), notices };
  }
}

function cursorOf({ notices }: Printed): string {
  const cursor = /give --after (\S+)$/.exec(notices.at(-1) ?? '')?.[1];
  if (cursor === undefined) throw new Error(`it has printed no cursor: ${notices.join('; ')}`);
  return cursor;
}
