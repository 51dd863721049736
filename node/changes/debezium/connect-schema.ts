// Schemas in the notation of Kafka Connect's JSON converter.

export interface ConnectSchema {
  readonly type: string;
  /** The name of a logical type, or of a struct. */
  readonly name?: string;
  readonly version?: number;
  readonly parameters?: Readonly<Record<string, string>>;
  readonly fields?: readonly ConnectField[];
  readonly items?: ConnectSchema;
}

export interface ConnectField extends ConnectSchema {
  readonly field: string;
  readonly optional: boolean;
}

export function required(field: string, schema: ConnectSchema): ConnectField {
  return { ...schema, optional: false, field };
}

export function optional(field: string, schema: ConnectSchema): ConnectField {
  return { ...schema, optional: true, field };
}

export function struct(name: string, fields: readonly ConnectField[]): ConnectSchema {
  return { type: 'struct', name, fields };
}

const source = struct('binraft.Source', [
  required('connector', { type: 'string' }),
  required('db', { type: 'string' }),
  required('table', { type: 'string' }),
  required('key', { type: 'array', items: { type: 'string' } }),
  required('snapshot', { type: 'string' }),
  optional('gtid', { type: 'string' }),
  required('row', { type: 'int64' }),
  required('ts_ms', { type: 'int64' }),
]);

/** Sinks recognise a change event by the last part of this schema's name. */
export function envelopeSchema(prefix: string, columns: readonly ConnectField[]): ConnectSchema {
  const row = struct(`${prefix}.Value`, columns);
  return struct(`${prefix}.Envelope`, [
    required('op', { type: 'string' }),
    optional('before', row),
    optional('after', row),
    required('source', source),
    optional('ts_ms', { type: 'int64' }),
    optional('cursor', { type: 'string' }),
  ]);
}
