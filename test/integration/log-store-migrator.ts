import { silentLogger } from '../../base/logger.ts';
import { openLevelLogStore } from '../../log-store/index.ts';
import { nodeId } from '../../raft/core/types.ts';

// Opens and closes a log, with small segments.
// Usage: node log-store-migrator.ts DIRECTORY CLUSTER NODE

const [directory = '', clusterId = '', node = ''] = process.argv.slice(2);
const segmentSizes = { segmentBytesMin: 400_000, segmentBytesMax: 400_000, checkpointBytes: 1e6 };
const options = { directory, clusterId, nodeId: nodeId(node), logger: silentLogger, segmentSizes };
await (await openLevelLogStore(options)).close();
