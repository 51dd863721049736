import type { Socket } from 'node:net';
import { constants, getPriority, setPriority } from 'node:os';
import { SystemClock } from '../../../base/clock.ts';
import { GrpcService } from './grpc-service.ts';
import { NodeLink } from './node-link.ts';
import type { ToService } from './service-messages.ts';

// The process that serves a node's gRPC port; `grpc-port.ts` starts it. It lives as long as its
// node, and keeps nothing.

// On a busy machine, commits come before consumers.
setPriority(Math.min(getPriority() + 5, constants.priority.PRIORITY_LOW));
// A terminal and systemd signal every process. The node may still be handing over its leadership.
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => undefined);
process.on('disconnect', () => process.exit());

const node = new NodeLink((message) => process.send?.(message, () => undefined));
let service: GrpcService | null = null;

process.on('message', (message: ToService, socket) => {
  if (message.kind === 'settings') {
    service ??= new GrpcService(message.settings, node, new SystemClock());
    service.apply(message.settings);
  } else if (message.kind !== 'connection') node.receive(message);
  // A client may have left while its socket was on the way.
  else if (socket) service?.accept(socket as Socket);
});
