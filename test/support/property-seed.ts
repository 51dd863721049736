import * as fc from 'fast-check';

fc.configureGlobal({
  ...fc.readConfigureGlobal(),
  // The same inputs in every run, so that a run fails for what was changed and for nothing else.
  // To try others: PROPERTY_SEED=4711 npm run test:unit.
  seed: Number(process.env['PROPERTY_SEED'] ?? 1),
  // Without this, `fc.uint8Array({ maxLength: 200 })` gives at most ten bytes.
  defaultSizeToMaxWhenMaxSpecified: true,
});
