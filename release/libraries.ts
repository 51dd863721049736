/**
 * The libraries whose code the build puts into `dist/`, together with what they import. They are
 * development dependencies, because an installation does not need them again.
 */
export const inlinedLibraries: readonly string[] = [
  '@peculiar/asn1-schema',
  '@peculiar/asn1-x509',
  'commander',
  'fastify',
  'iconv-lite',
  'msgpackr',
  'mysql2',
  'prom-client',
  'yaml',
  'yauzl',
  'zod',
];
