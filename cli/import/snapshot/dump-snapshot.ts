import { creationScript } from '../core/creation-script.ts';
import { SettingsTracker } from '../core/dump-settings.ts';
import { ParsedSql } from '../core/parsed-sql.ts';
import type { DetailedDefinition } from '../core/stored-definition.ts';
import { storesRows } from '../core/table-definition.ts';
import type { SourceZones } from '../follow/system-zone.ts';
import type { PartBatch } from '../input/read-statements.ts';
import type { Snapshot } from './open-snapshot.ts';
import { tableInserts } from './table-inserts.ts';

/** The statements of a dump of the snapshot. Unlike `mysqldump`, it changes no value. */
export async function* dumpSnapshot(
  { session, definitions }: Snapshot,
  part: 'definitions' | 'everything',
  zones: SourceZones = { system: null, usual: null },
): AsyncGenerator<PartBatch> {
  const tracker = new SettingsTracker();
  const batchOf = (text: string): PartBatch => {
    const { settings, dialect } = tracker;
    const sql = new ParsedSql(Buffer.from(text, 'latin1'), dialect);
    if (sql.word(0) === 'set') tracker.read(sql);
    return {
      bytes: text.length,
      parts: [{ kind: 'statement', sql, settings, location: 'at the source' }],
    };
  };
  const moved = definitions.map((one) => inZone(one, zones.system));
  for (const { definition, statements } of creationScript(moved)) {
    yield* statements.map(batchOf);
    const hasRows =
      definition.kind === 'table' && storesRows(definition.properties['engine'] ?? '');
    if (part === 'everything' && hasRows)
      for await (const insert of tableInserts(session, definition, zones.usual))
        yield batchOf(insert);
  }
}

/** The schedule of an event is in its own time zone, and in a cluster SYSTEM means UTC. */
function inZone(definition: DetailedDefinition, system: string | null): DetailedDefinition {
  const { properties } = definition;
  if (properties['time_zone'] !== 'SYSTEM' || system === null || system === '+00:00')
    return definition;
  return { ...definition, properties: { ...properties, time_zone: system } };
}
