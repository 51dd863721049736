// MySQL stores JSON with types that its text cannot express: as text, a DECIMAL becomes a DOUBLE
// and a DATE becomes a STRING. So a document is copied as an expression that builds each value with
// its own type. Pure.

type JsonNode =
  | { readonly kind: 'scalar'; readonly text: string }
  | {
      readonly kind: 'array' | 'object';
      readonly text: string;
      /** Empty for an array. */
      readonly keys: readonly string[];
      readonly children: readonly JsonNode[];
    };

/** A number, or a string that looks like a date, a time or a binary value. */
const ambiguousText = /^[-\d]|^"(?:\d{4}-\d\d-\d\d"|[-\d :]+\.\d{6}"|base64:type)/;
const blobTypes: Readonly<Record<string, string>> = {
  type249: 'TINYBLOB',
  type250: 'MEDIUMBLOB',
  type251: 'LONGBLOB',
  type252: 'BLOB',
};

/** An expression for the document with this text, and with the types that `jsonTypesSql` gave. */
export function jsonSql(text: string, typeList: string): string {
  const root = parse(text);
  const nodes = [root, ...childrenOf(root, 'array'), ...childrenOf(root, 'object')];
  const names = typeList.split(',');
  if (names.length !== nodes.length)
    throw new Error('the server did not name the type of each value in a JSON document');
  const types = new Map(nodes.map((node, at) => [node, names[at] ?? '']));
  return `CAST(${typedSql(root, types) ?? stringSql(text)} AS JSON)`;
}

/** The paths of the values whose text does not tell their type. */
export function ambiguousPaths(
  text: string,
): readonly { readonly path: string; readonly isNumber: boolean }[] {
  return [...scalarsOf(parse(text), '$')]
    .filter(([node]) => ambiguousText.test(node.text))
    .map(([node, path]) => ({ path, isNumber: !node.text.startsWith('"') }));
}

/** Like `jsonSql`, with the JSON_TYPE at each of the document's `ambiguousPaths` that is known. */
export function jsonSqlByPath(text: string, typeAt: (path: string) => string | undefined): string {
  const root = parse(text);
  const types = new Map<JsonNode, string>();
  for (const [node, path] of scalarsOf(root, '$'))
    types.set(node, typeAt(path) ?? impliedType(node.text));
  return `CAST(${typedSql(root, types) ?? stringSql(text)} AS JSON)`;
}

/** A type that prints a number with a fraction or an exponent as this text; otherwise empty. */
function impliedType(text: string): string {
  if (!/^-?\d+[.e]/.test(text)) return '';
  const isDouble = /e|\.0$/.test(text) || String(Number(text)) === text;
  return isDouble ? 'DOUBLE' : 'DECIMAL';
}

function* scalarsOf(node: JsonNode, path: string): Generator<readonly [JsonNode, string]> {
  if (node.kind === 'scalar') yield [node, path];
  else
    for (const [at, child] of node.children.entries()) {
      const step = node.kind === 'array' ? `[${at}]` : `.${JSON.stringify(node.keys[at])}`;
      yield* scalarsOf(child, path + step);
    }
}

/** The children of all containers of one kind, in the order in which `**` finds them. */
function* childrenOf(node: JsonNode, kind: 'array' | 'object'): Generator<JsonNode> {
  if (node.kind === 'scalar') return;
  if (node.kind === kind) yield* node.children;
  for (const child of node.children) yield* childrenOf(child, kind);
}

/** Null if the text of the value is exact. */
function typedSql(node: JsonNode, types: ReadonlyMap<JsonNode, string>): string | null {
  if (node.kind === 'scalar') return scalarSql(node.text, types.get(node) ?? '');
  const typed = node.children.map((child) => typedSql(child, types));
  if (typed.every((sql) => sql === null)) return null;
  const parts = node.children.map((child, at) => {
    const value = typed[at] ?? `CAST(${stringSql(child.text)} AS JSON)`;
    return node.kind === 'array' ? value : `${stringSql(node.keys[at] ?? '')}, ${value}`;
  });
  return `JSON_${node.kind.toUpperCase()}(${parts.join(', ')})`;
}

function scalarSql(text: string, type: string): string | null {
  const unquoted = text.slice(1, -1);
  switch (type) {
    case 'INTEGER':
      // The parser takes a larger number for unsigned.
      return Number(text) < 2 ** 32 ? null : text;
    case 'UNSIGNED INTEGER':
      return `CAST(${text} AS UNSIGNED)`;
    case 'DOUBLE':
      // The JSON parser can be off in the last digit; the SQL parser is exact.
      return text.includes('e') ? text : `${text}e0`;
    case 'DECIMAL':
      return text.includes('.') ? text : `CAST('${text}' AS DECIMAL(65))`;
    case 'DATE':
      return `CAST('${unquoted}' AS DATE)`;
    case 'TIME':
    case 'DATETIME':
      return `CAST('${unquoted}' AS ${type}(6))`;
    case 'TIMESTAMP':
      return columnValueSql('TIMESTAMP(6)', `'${text}'`);
    case 'BLOB':
    case 'BIT':
    case 'OPAQUE':
      return binarySql(JSON.parse(text));
    default:
      return null;
  }
}

/** A binary value, from its text `base64:type15:…`; null for types that no expression gives. */
function binarySql(text: string): string | null {
  const [, type = '', digits = ''] = text.split(':');
  const value = Buffer.from(digits, 'base64');
  const bytes = `X'${value.toString('hex')}'`;
  if (type === 'type15') return `CAST(${bytes} AS BINARY)`;
  if (type === 'type16')
    return columnValueSql(`BIT(${value.length * 8})`, `CAST(CAST(${bytes} AS UNSIGNED) AS JSON)`);
  const column = type === 'type254' ? `BINARY(${value.length})` : blobTypes[type];
  if (column === undefined) return null;
  return columnValueSql(column, `JSON_EXTRACT(JSON_ARRAY(${bytes}), '$[0]')`);
}

/** A value of a column type that CAST does not offer. */
function columnValueSql(type: string, json: string): string {
  return `(SELECT CAST(j.v AS JSON) FROM JSON_TABLE(${json}, '$' COLUMNS (v ${type} PATH '$')) AS j)`;
}

function stringSql(text: string): string {
  return `_utf8mb4 X'${Buffer.from(text).toString('hex')}'`;
}

/** Unlike JSON.parse, this keeps the order of numeric keys and the digits of numbers. */
function parse(text: string): JsonNode {
  let at = 0;
  const value = (): JsonNode => {
    const start = at;
    const opening = text.charAt(at);
    if (opening !== '[' && opening !== '{') {
      at = endOfScalar(text, at);
      return { kind: 'scalar', text: text.slice(start, at) };
    }
    const keys: string[] = [];
    const children: JsonNode[] = [];
    // MySQL separates with a comma or a colon, and one space.
    for (at += 1; at < text.length && !']}'.includes(text.charAt(at));) {
      if (children.length > 0) at += 2;
      if (opening === '{') {
        keys.push(JSON.parse(value().text));
        at += 2;
      }
      children.push(value());
    }
    at += 1;
    const kind = opening === '[' ? 'array' : 'object';
    return { kind, text: text.slice(start, at), keys, children };
  };
  return value();
}

function endOfScalar(text: string, start: number): number {
  const isString = text.charAt(start) === '"';
  const ends = isString ? '"' : ',]}';
  let at = start + 1;
  while (at < text.length && !ends.includes(text.charAt(at)))
    at += text.charAt(at) === '\\' ? 2 : 1;
  return isString ? at + 1 : at;
}
