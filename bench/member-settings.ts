import { z } from 'zod';

/** The settings of a member process, passed as JSON on its command line. */
export interface BenchMemberSettings {
  /** n1, n2, …: the number is its id towards clients. */
  readonly id: string;
  readonly directory: string;
  /** Where each member listens for the others. */
  readonly ports: Readonly<Record<string, number>>;
  readonly clientPort: number;
  readonly seed: number;
}

const settingsSchema: z.ZodType<BenchMemberSettings> = z.strictObject({
  id: z.string().regex(/^n[1-9]$/),
  directory: z.string(),
  ports: z.record(z.string(), z.int()),
  clientPort: z.int(),
  seed: z.int(),
});

/** Throws a Zod error that names the invalid field. */
export function readMemberSettings(text: string | undefined): BenchMemberSettings {
  return settingsSchema.parse(JSON.parse(text ?? ''));
}
