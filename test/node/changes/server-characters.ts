import type { Connection, RowDataPacket } from 'mysql2/promise';

/** A character set as a server knows it. */
export interface ServerCharacterSet {
  readonly name: string;
  readonly collations: readonly number[];
}

/** A character: its bytes, and the text that SELECT returns for it. */
export interface ServerCharacter {
  readonly bytes: Buffer;
  readonly text: string;
}

export async function characterSetsOf(session: Connection): Promise<readonly ServerCharacterSet[]> {
  const [rows] = await session.query<RowDataPacket[]>(
    `SELECT CHARACTER_SET_NAME AS name, JSON_ARRAYAGG(ID) AS ids
     FROM information_schema.COLLATIONS GROUP BY name ORDER BY name`,
  );
  return rows.map(({ name, ids }) => ({
    name: String(name),
    collations: (ids as number[]).toSorted((left, right) => left - right),
  }));
}

/** Every character of a set that is not a form of Unicode, in the order of their codes. */
export async function charactersOf(
  session: Connection,
  name: string,
): Promise<readonly ServerCharacter[]> {
  const codes = JSON.stringify(candidatesOf(name));
  const converted = `CONVERT(UNHEX(code) USING ${name})`;
  // A conversion that keeps the bytes has found them valid.
  const [rows] = await session.query<RowDataPacket[]>(
    `SELECT code, ${converted} AS text
     FROM JSON_TABLE(?, '$[*]' COLUMNS (code VARCHAR(8) PATH '$')) AS codes
     WHERE CHAR_LENGTH(${converted}) = 1 AND CAST(${converted} AS BINARY) = UNHEX(code)`,
    [codes],
  );
  return rows.map(({ code, text }) => ({ bytes: Buffer.from(code, 'hex'), text }));
}

function candidatesOf(name: string): readonly string[] {
  if (!/^(?:big5|cp932|euc|gb|sjis|ujis)/.test(name)) return hexBytes(0, 0xff);
  const single = [...hexBytes(0, 0x7f), ...(/cp932|sjis/.test(name) ? hexBytes(0xa1, 0xdf) : [])];
  const double = joined(hexBytes(0x81, 0xfe), hexBytes(0x40, 0xfe));
  const high = hexBytes(0xa1, 0xfe);
  if (/^(?:eucjpms|ujis)$/.test(name)) return [...single, ...double, ...joined(['8f'], high, high)];
  if (name !== 'gb18030') return [...single, ...double];
  // Four bytes cover the rest of the basic plane by a table, and the other planes by a formula.
  const digits = hexBytes(0x30, 0x39);
  const first = [...hexBytes(0x81, 0x84), '90', 'e3'];
  return [...single, ...double, ...joined(first, digits, hexBytes(0x81, 0xfe), digits)];
}

function hexBytes(first: number, last: number): readonly string[] {
  return Array.from({ length: last - first + 1 }, (_, at) =>
    (first + at).toString(16).padStart(2, '0'),
  );
}

function joined(...positions: readonly (readonly string[])[]): readonly string[] {
  return positions.reduce((heads, position) =>
    heads.flatMap((head) => position.map((one) => head + one)),
  );
}
