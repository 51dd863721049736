import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { codeOf } from '../base/errors.ts';
import { lastRelease } from './core/last-release.ts';
import type { MeasuredCode } from './core/measured-code.ts';
import { metricNames } from './core/sample.ts';

// Reads a result file for the pages, and for the check of a release.

const metricsSchema = z.partialRecord(z.enum(metricNames), z.number());
const storedSchema = z.object({
  measuredAt: z.string(),
  binraft: z
    .object({ version: z.string(), commit: z.string().nullable(), isChanged: z.boolean() })
    .nullish(),
  options: z.object({ rounds: z.number(), seconds: z.number() }),
  machine: z.object({
    cpu: z.string(),
    cores: z.number(),
    memoryGiB: z.number(),
    syncMs: z.number(),
    versions: z.object({ binraft: z.string().optional(), mysql: z.string(), node: z.string() }),
  }),
  contenders: z.array(z.object({ name: z.string(), title: z.string() })),
  samples: z.array(
    z.object({
      contender: z.string(),
      round: z.number(),
      measure: z.string(),
      x: z.number(),
      metrics: metricsSchema,
      distribution: z.array(z.tuple([z.number(), z.number()])),
      slices: z.array(metricsSchema).optional(),
    }),
  ),
});

export interface StoredResult extends Omit<z.infer<typeof storedSchema>, 'binraft'> {
  readonly binraft: MeasuredCode;
  /** The release that ran beside it, which may be older than today's last release. */
  readonly earlierVersion: string | undefined;
}

/** Null if the comparison has no result in this directory. */
export async function readResult(directory: string, name: string): Promise<StoredResult | null> {
  try {
    const text = await readFile(join(directory, `${name}.json`), 'utf8');
    const stored = storedSchema.parse(JSON.parse(text));
    const earlier = stored.contenders.find((contender) => contender.name === lastRelease.name);
    return {
      ...stored,
      binraft: stored.binraft ?? describedCode(stored.machine.versions.binraft),
      earlierVersion: earlier?.title.match(/^binraft ([^\s,]+)/)?.[1],
    };
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return null;
    throw thrown;
  }
}

/** Results of 0.6.0 and earlier have only the output of `git describe --dirty`. */
function describedCode(described: string | undefined): MeasuredCode {
  return {
    version: null,
    commit: described?.replace(/-dirty$/, '') ?? null,
    isChanged: described?.endsWith('-dirty') ?? false,
  };
}
