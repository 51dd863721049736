import type { NodeSizes } from './sizing.ts';

/** MySQL's statistics take 225 MiB, which hosts from 3 GiB can spare. */
const statisticsPoolMiBMin = 1024;

export type FirstSettings = {
  readonly admin: { readonly openReads: 'loopback' };
  readonly mysql: { readonly timeZones: true; readonly statistics?: true };
};

/**
 * What every new cluster gets in place of the defaults of `node.yaml`, which cannot change because
 * existing clusters rely on them. `sizes` is null if the host is unknown. Pure.
 */
export function firstSettings(sizes: NodeSizes | null): FirstSettings {
  const statistics = sizes !== null && sizes.bufferPoolMiB >= statisticsPoolMiBMin;
  return {
    // It is the default, but not that of version 0.7.0, to which the cluster may be rolled back.
    admin: { openReads: 'loopback' },
    mysql: { timeZones: true, ...(statistics && { statistics }) },
  };
}
