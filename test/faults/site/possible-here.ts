import type { NemesisEntry } from '../../../cli/fault-test/nemesis/variants.ts';
import { isPowerCut, needsDisks } from '../nemesis/catalogue.ts';
import type { FaultOptions } from '../options.ts';
import { canUseClocks } from './clocks.ts';
import { canDelay } from './delay-lines.ts';
import { removeRun } from './leftovers.ts';
import { whyNoNamespaces } from './namespaces.ts';
import type { RunIdentity } from './run-identity.ts';
import { whyNoVolumes } from './volumes.ts';

/** The part of the requested run that this machine supports. */
export interface Possible {
  readonly network: 'namespaces' | 'link-proxies';
  readonly nemeses: readonly NemesisEntry[];
  /** One line for each unsupported feature, with the reason. */
  readonly missing: readonly string[];
}

export interface ProbeContext {
  /** The run must have its state file, because the probes create things that need cleaning up. */
  readonly run: RunIdentity;
  readonly probeDirectory: string;
}

/**
 * Probes for namespaces, disks and clocks, which need root, capabilities and tools that a container
 * may lack. Unsupported faults are left out and reported, even if they were requested by name.
 */
export async function possibleHere(asked: FaultOptions, context: ProbeContext): Promise<Possible> {
  const reasons: string[] = [];
  const network = await networkFor(asked, context, reasons);
  const lacking = new Map<string, string | null>([
    ['clock', canUseClocks() ? null : 'there is no libfaketime'],
  ]);
  if (asked.nemeses.some(needsDisks)) {
    lacking.set('disk', await whyNoVolumes(context.probeDirectory));
  }
  const mayDelay = await canDelay();
  const lacks = ({ name, family }: NemesisEntry): string | null => {
    if (name === 'delay' && network === 'namespaces' && !mayDelay) {
      return 'packets between namespaces are delayed by a TUN device, which is not here, or Perl is not; --network link-proxies delays them too';
    }
    return lacking.get(family) ?? null;
  };
  for (const entry of asked.nemeses) {
    const reason = lacks(entry);
    if (reason !== null) reasons.push(`without ${entry.name}: ${reason}`);
  }
  const whyNoDisks = lacking.get('disk') ?? null;
  if (whyNoDisks !== null && asked.nemeses.some(({ variants }) => variants.some(isPowerCut)))
    reasons.push(`without power cuts: ${whyNoDisks}`);
  const isPossible = (variant: string): boolean => whyNoDisks === null || !isPowerCut(variant);
  const nemeses = asked.nemeses
    .map((entry) => ({ ...entry, variants: entry.variants.filter(isPossible) }))
    .filter((entry) => lacks(entry) === null && entry.variants.length > 0);
  await removeRun(context.run);
  return { network, nemeses, missing: reasons };
}

async function networkFor(
  { network }: FaultOptions,
  { run }: ProbeContext,
  reasons: string[],
): Promise<Possible['network']> {
  if (network === 'link-proxies') return network;
  const why = await whyNoNamespaces(run);
  if (why === null) return 'namespaces';
  if (network === 'namespaces') throw new Error(why);
  reasons.push(`links are cut by proxies: ${why}`);
  return 'link-proxies';
}
