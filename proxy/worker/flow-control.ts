import type { SessionSocket } from './session-socket.ts';

/** Reads each side of a session only while its machine wants that and the other side keeps up. */
export class FlowControl {
  mayReadClient = true;
  mayReadServer = true;

  /** The client of a session that is not open is left as it is. */
  balance(client: SessionSocket, server: SessionSocket | undefined, isOpen: boolean): void {
    if (isOpen && this.mayReadClient && server?.writableNeedDrain !== true) client.resume();
    else if (isOpen) client.pause();
    if (this.mayReadServer && !client.writableNeedDrain) server?.resume();
    else server?.pause();
  }
}
