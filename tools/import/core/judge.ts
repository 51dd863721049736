import { fromUtf8, utf8 } from '../../../base/bytes.ts';
import { textOfBytes } from './dump-reader.ts';
import { type DumpSettings, DumpSettingsReader } from './dump-settings.ts';
import type { ImportFinding } from './findings.ts';
import { goneFunctionsIn, knownCollations } from './foreign-words.ts';
import { changeOutsideQuotes, withoutQuoted } from './outside-quotes.ts';
import { quoteName } from './quote-name.ts';
import { judgeTable } from './table-definition.ts';

/** A statement for the cluster, and what its session must be like. */
export interface ImportStep {
  /** `rows` may be sent beside others; a `definition` comes after everything before it. */
  readonly kind: 'rows' | 'definition';
  readonly sql: Uint8Array | string;
  /** As in `table shop.orders`. */
  readonly what: string;
  /** Quoted; empty before the first `USE`. */
  readonly schema: string;
  readonly settings: DumpSettings;
}

export interface JudgeOptions {
  /**
   * Schemas to bring; empty: all. One alone is also the place for a dump that does not name its
   * schema.
   */
  readonly only: readonly string[];
  /** `user@host` of accounts that may own views and programs in the cluster. */
  readonly definers: ReadonlySet<string>;
  /** Tables, as in `table shop.orders`, that get their keys when all rows are there. */
  readonly large?: ReadonlySet<string>;
}

/** Each server has its own. */
const systemSchemas =
  /^(?:mysql|sys|information_schema|performance_schema|ndbinfo|binraft_import)$/i;
const name = '(?:`(?:[^`]|``)+`|[\\w$\\x80-\\xff]+)';
const qualified = `(${name})(?:\\.(${name}))?`;
const useHead = new RegExp(`^USE (${name})`, 'i');
const rowsHead = new RegExp(
  `^(?:INSERT|REPLACE)(?: LOW_PRIORITY| DELAYED| HIGH_PRIORITY)?(?: IGNORE)?(?: INTO)? ${qualified}`,
  'i',
);
const definitionHead = new RegExp(
  `^(?:CREATE|ALTER|DROP)\\b.*?\\b(DATABASE|SCHEMA|TABLE|VIEW|TRIGGER|PROCEDURE|FUNCTION|EVENT|SEQUENCE|INDEX)(?: IF(?: NOT)? EXISTS)?\\s+${qualified}`,
  'is',
);
const changeHead = new RegExp(
  `^(?:(?:CREATE|ALTER|DROP|RENAME|TRUNCATE)\\b.*?\\b(DATABASE|SCHEMA|TABLE|VIEW|TRIGGER|PROCEDURE|FUNCTION|EVENT|INDEX)(?: IF(?: NOT)? EXISTS)?\\s+|TRUNCATE )${qualified}`,
  'is',
);
const definer = new RegExp(
  `DEFINER\\s*=\\s*(${name}|'[^']*')(?:\\s*@\\s*(${name}|'[^']*'|[\\w.%]+))?`,
  'i',
);
/** Needless: the import has its own transactions, locks nothing, and numbers nothing. */
const needless =
  /^(?:LOCK|UNLOCK|COMMIT|BEGIN|START TRANSACTION|FLUSH|ANALYZE|CHANGE (?:MASTER|REPLICATION)|DO SETVAL|SELECT|ALTER TABLE .* (?:DISABLE|ENABLE) KEYS)\b/is;
/** How a binlog ends the definition of a `CREATE TABLE … SELECT`. */
const rowsFollow = / START TRANSACTION\s*$/;
const headBytes = 400;

/**
 * Says of each statement of a dump what becomes of it in a cluster. `findings` tells what is
 * changed, and what cannot come.
 */
export class DumpJudge {
  readonly findings: ImportFinding[] = [];
  /** As people write them, in the order of the dump. */
  readonly schemas = new Set<string>();
  readonly #created = new Set<string>();
  readonly #only: readonly string[];
  readonly #settings = new DumpSettingsReader();
  /** What the rows of each table take in the dump. */
  readonly rowBytes = new Map<string, number>();
  readonly #definers: ReadonlySet<string>;
  readonly #large: ReadonlySet<string>;
  /** Keys that the table whose rows come now does not have yet. */
  #later: ImportStep | null = null;
  readonly #missing = new Set<string>();
  readonly #made = new Set<string>();
  #schema = '';
  #isEndDue = false;

  constructor({ only, definers, large = new Set() }: JudgeOptions) {
    this.#definers = definers;
    this.#large = large;
    this.#only = only;
    const [place = '', ...others] = only;
    if (place === '' || others.length > 0) return;
    this.#schema = quoteName(textOfBytes(utf8(place)));
  }

  /** Those that the dump fills without creating them. */
  get unmadeSchemas(): readonly string[] {
    return [...this.schemas].filter((schema) => !this.#created.has(schema));
  }

  /** Nothing: it is left out. */
  judge(bytes: Uint8Array): readonly ImportStep[] {
    const later = this.#later;
    const step = this.#judge(bytes);
    if (step === null) return [];
    if (step.what === later?.what) return [step];
    const due = this.#dueKeys(later);
    if (this.#later === later) this.#later = null;
    return [...due, step];
  }

  /** A dump that names its program in its first line says in its last one that it is whole. */
  readComment(text: string): void {
    if (/^-- (?:MySQL|MariaDB) dump \d/.test(text)) this.#isEndDue = true;
    else if (text.startsWith('-- Dump completed')) this.#isEndDue = false;
  }

  /** What was put off to the end. */
  end(): readonly ImportStep[] {
    const why = 'the dump was cut off before its line "Dump completed"';
    if (this.#isEndDue) this.#say({ kind: 'missing', what: 'its end', why });
    return this.#dueKeys(this.#later);
  }

  #dueKeys(later: ImportStep | null): readonly ImportStep[] {
    return later === null || this.#missing.has(later.what) ? [] : [later];
  }

  #judge(bytes: Uint8Array): ImportStep | null {
    const head = plainHead(textOfBytes(bytes.subarray(0, headBytes)));
    const rows = rowsHead.exec(head);
    if (rows !== null) return this.#rows(bytes, rows);
    if (this.#isForSession(head, bytes) || needless.test(head)) return null;
    const definition = definitionHead.exec(head);
    if (definition === null) return this.#unknown(head);
    return this.#definition(textOfBytes(bytes), head, definition);
  }

  /** A table as the binlog names it: whether changes of its rows concern the cluster. */
  hasTable({ schema, table }: { readonly schema: string; readonly table: string }): boolean {
    const what = `table ${shown(schema)}.${shown(table)}`;
    return !this.#isLeftOut(schema) && !this.#missing.has(what);
  }

  /** A statement that somebody sent to the old server after the dump. Null: it is left out. */
  judgeChange(bytes: Uint8Array): ImportStep | null {
    const sql = textOfBytes(bytes);
    const head = plainHead(sql.slice(0, headBytes));
    if (this.#isForSession(head, bytes)) return null;
    this.#noteAccountChange(head);
    const [, written = '', first = '', second] = changeHead.exec(head) ?? [];
    if (first === '') return null;
    const kind = (written || 'table').toLowerCase().replace('database', 'schema');
    const schema = kind === 'schema' || second !== undefined ? first : this.#schema;
    if (this.#isLeftOut(schema)) return null;
    const what = `${kind} ${shown(schema)}${kind === 'schema' ? '' : `.${shown(second ?? first)}`}`;
    const changed =
      kind === 'table'
        ? changeOutsideQuotes(sql.replace(rowsFollow, ''), asInnoDb)
        : this.#program(sql, kind, what);
    if (changed === null) return null;
    const step = this.#step('definition', changed, what);
    // The schema that its session used need not be in the cluster.
    return this.#isLeftOut(step.schema) || kind === 'schema' ? { ...step, schema: '' } : step;
  }

  /** It only says how its session goes on: `SET` and `USE`. */
  #isForSession(head: string, bytes: Uint8Array): boolean {
    const isSetting = /^SET\b/i.test(head);
    if (isSetting) this.#settings.read(plainHead(textOfBytes(bytes)));
    const [, used] = useHead.exec(head) ?? [];
    if (used !== undefined) this.#schema = used;
    return isSetting || used !== undefined;
  }

  #noteAccountChange(head: string): void {
    if (/^(?:CREATE|ALTER|DROP|RENAME) (?:USER|ROLE)\b|^(?:GRANT|REVOKE)\b/i.test(head)) {
      const why = 'changes of accounts after the copy are not followed: repeat them in the cluster';
      this.#say({ kind: 'note', what: head.split(' ', 3).join(' '), why });
    }
  }

  /** The server refused it: what depends on it is left out. */
  refuse(step: Pick<ImportStep, 'what'>, why: string): void {
    this.#missing.add(step.what);
    this.findings.push({ kind: 'missing', what: step.what, why });
  }

  #isLeftOut(quoted: string): boolean {
    const schema = shown(quoted);
    if (systemSchemas.test(schema)) return true;
    return this.#only.length > 0 && !this.#only.includes(schema);
  }

  #rows(
    bytes: Uint8Array,
    [, first = '', second]: readonly (string | undefined)[],
  ): ImportStep | null {
    const [schema, table] = second === undefined ? [this.#schema, first] : [first, second];
    const what = `table ${shown(schema)}.${shown(table)}`;
    if (/^table mysql\.(?:user|global_priv)$/i.test(what)) this.#noteAccounts();
    if (this.#missing.has(what) || !this.#isComing(schema)) return null;
    this.rowBytes.set(what, (this.rowBytes.get(what) ?? 0) + bytes.length);
    return this.#step('rows', bytes, what);
  }

  #isComing(schema: string): boolean {
    if (schema !== '' && this.#isLeftOut(schema)) return false;
    if (schema !== '') {
      this.schemas.add(shown(schema));
      return true;
    }
    const why = 'the dump does not name its schema: write the name behind the file';
    this.#say({ kind: 'missing', what: 'everything', why });
    return false;
  }

  #noteAccounts(): void {
    const why =
      'stay behind, as a dump has them as rows of mysql: an import from the server brings them';
    this.#say({ kind: 'note', what: 'accounts', why });
  }

  /** Once. */
  #say(finding: ImportFinding): void {
    const isSaid = this.findings.some(
      ({ what, why }) => what === finding.what && why === finding.why,
    );
    if (!isSaid) this.findings.push(finding);
  }

  #step(kind: ImportStep['kind'], sql: Uint8Array | string, what: string): ImportStep {
    return { kind, sql, what, schema: this.#schema, settings: this.#settings.settings };
  }

  #unknown(head: string): null {
    const what = shown(head.split(/[\s(]/, 3).join(' '));
    if (!this.#isLeftOut(this.#schema)) {
      const why = 'statements of this kind are no part of an import';
      this.findings.push({ kind: 'missing', what, why });
    }
    return null;
  }

  #definition(
    sql: string,
    head: string,
    [, written = '', first = '', second]: readonly (string | undefined)[],
  ): ImportStep | null {
    const kind = written.toLowerCase().replace('database', 'schema');
    if (kind === 'schema') return this.#schemaDefinition(sql, head, first);
    const schema = second === undefined ? this.#schema : first;
    if (!this.#isComing(schema)) return null;
    const what = `${kind} ${shown(schema)}.${shown(second ?? first)}`;
    if (/^DROP/i.test(head)) {
      // Nothing is there but what this dump made before, such as a stand-in of a view.
      return this.#made.has(what.replace(/^\w+/, '')) ? this.#step('definition', sql, what) : null;
    }
    if (kind === 'sequence') return this.#leaveOut(what, 'MySQL has no sequences');
    const changed =
      kind === 'table' && /^CREATE/i.test(head)
        ? this.#table(sql, what)
        : this.#program(sql, kind, what);
    if (changed === null) return null;
    this.#made.add(what.replace(/^\w+/, ''));
    return this.#step('definition', changed, what);
  }

  #schemaDefinition(sql: string, head: string, schema: string): ImportStep | null {
    if (this.#isLeftOut(schema) || /^DROP/i.test(head)) return null;
    this.schemas.add(shown(schema));
    this.#created.add(shown(schema));
    const plain = changeOutsideQuotes(sql, (code) =>
      knownCollations(code).replaceAll(/(?:DEFAULT )?ENCRYPTION ?= ?/gi, 'DEFAULT ENCRYPTION='),
    ).replaceAll(/DEFAULT ENCRYPTION='Y'/gi, "DEFAULT ENCRYPTION='N'");
    return { ...this.#step('definition', plain, `schema ${shown(schema)}`), schema: '' };
  }

  #leaveOut(what: string, why: string): null {
    this.#missing.add(what);
    this.#missing.add(what.replace(/^\w+/, 'table'));
    this.findings.push({ kind: 'missing', what, why });
    return null;
  }

  #table(sql: string, what: string): string | null {
    const judged = judgeTable(sql, this.#large.has(what));
    if (judged.sql === null) return this.#leaveOut(what, judged.reasons[0] ?? '');
    // Older dumps have a table where a view will be.
    const isStandIn = sql.startsWith('/*!50001');
    if (isStandIn) return judged.sql;
    for (const why of judged.reasons) this.findings.push({ kind: 'note', what, why });
    if (judged.laterKeys.length > 0) {
      const [head = ''] =
        /TABLE (?:IF NOT EXISTS )?(?:`(?:[^`]|``)+`\.)?`(?:[^`]|``)+`/i.exec(sql) ?? [];
      const keys = judged.laterKeys.map((key) => `ADD ${key}`).join(', ');
      this.#later = this.#step('definition', `ALTER ${head} ${keys}`, what);
    }
    return judged.sql;
  }

  /** Views, triggers, procedures, functions and events; and changes of tables. */
  #program(sql: string, kind: string, what: string): string | null {
    const gone = goneFunctionsIn(withoutQuoted(sql));
    if (gone.length > 0) {
      const why = `it calls ${gone.join('(), ')}(), which MySQL lacks`;
      // MySQL keeps this word for itself, and cannot even read the program.
      if (kind === 'view' || gone.includes('PASSWORD')) return this.#leaveOut(what, why);
      this.findings.push({ kind: 'note', what, why: `comes, and fails when it runs: ${why}` });
    }
    const owned = this.#withOwner(sql, what);
    if (kind !== 'event') return owned;
    this.findings.push({
      kind: 'note',
      what,
      why: 'comes switched off: ALTER EVENT … ENABLE when the old server has ended',
    });
    return changeOutsideQuotes(owned, (code) =>
      code.replace(/\bENABLE(?=\s+(?:DO|COMMENT)\b)/i, 'DISABLE'),
    );
  }

  /** Without a definer, it is whoever imports. */
  #withOwner(sql: string, what: string): string {
    const [whole, user, host = '%'] = definer.exec(sql.slice(0, headBytes)) ?? [];
    if (whole === undefined || user === undefined) return sql;
    const account = `${shown(user)}@${shown(host)}`;
    if (this.#definers.has(account)) return sql;
    const why = `belongs to whoever imports, not to ${account}`;
    this.findings.push({ kind: 'note', what, why });
    return sql.replace(whole, 'DEFINER=CURRENT_USER');
  }
}

function asInnoDb(code: string): string {
  return code.replaceAll(/\bENGINE(\s*=?\s*)\w+/gi, 'ENGINE$1InnoDB');
}

/** Without the marks of comments that the server carries out. */
function plainHead(text: string): string {
  return text
    .replaceAll(/\/\*!\d*\s*|\*\//g, ' ')
    .replaceAll(/\s+/g, ' ')
    .trim();
}

/** A quoted name as people read it. */
function shown(quoted: string): string {
  const plain = quoted.replace(/^[`']([\s\S]*)[`']$/, '$1').replaceAll('``', '`');
  return fromUtf8(Uint8Array.from(plain, (character) => character.charCodeAt(0)));
}
