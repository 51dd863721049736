export { LogStoreErrorCode } from './errors.ts';
export {
  type LevelLogStore,
  type LevelLogStoreOptions,
  openLevelLogStore,
} from './level-log-store.ts';
export { entryPayloadBytesMax } from './limits.ts';
export { openReadOnlyLog, type ReadOnlyLog } from './read-only-log.ts';
export { LogReserve } from './segments/log-reserve.ts';
