import { after } from '../../../base/clock.ts';
import type {
  OpenSqlSession,
  SqlRow,
  SqlSession,
} from '../../../mysql-bridge/server/connection/sql-session.ts';
import type { Connections, SimSocket } from '../kernel/connections.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { SimAnswer, SimStatement } from '../mysql/statements.ts';
import { type Translation, translate } from './admin-sql.ts';
import type { MysqldHost } from './mysqld-host.ts';

/** A statement from a node to its server, on a reserved connection. */
export interface AdminRequest {
  readonly statement: SimStatement;
}
export type AdminReply =
  | { readonly kind: 'greeting'; readonly threadId: number }
  | { readonly kind: 'answer'; readonly answer: SimAnswer };

export type AdminConnections = Connections<AdminRequest, AdminReply>;

/** The reserved port of a server. */
export function listenForAdmin(
  mysqld: MysqldHost,
  process: SimProcess,
  connections: AdminConnections,
): void {
  connections.listen(process, (socket) => {
    const session = mysqld.openSession({
      connected: (threadId) => socket.send({ kind: 'greeting', threadId }),
      answer: (answer) => socket.send({ kind: 'answer', answer }),
      closed: () => socket.close(),
    });
    socket.onMessage = ({ statement }) => mysqld.ask(session, statement);
    socket.onClose = () => mysqld.closeSession(session);
  });
}

/** Replaces the client library under the product's `SqlConnection`, which needs a real socket. */
export function adminSessions(options: {
  readonly process: SimProcess;
  readonly connections: AdminConnections;
  readonly server: string;
}): OpenSqlSession {
  const { process, connections, server } = options;
  return (_target, { timeoutMs, onEnd }) =>
    new Promise((resolve, reject) => {
      let socket: AdminSocket | null = null;
      const stop = after(process.clock, timeoutMs, () => {
        socket?.close();
        reject(new Error('connect ETIMEDOUT'));
      });
      connections.connect(process, server, (opened) => {
        socket = opened;
        if (opened === null) {
          stop();
          reject(new Error('connect ECONNREFUSED'));
          return;
        }
        opened.onClose = (reason) => {
          stop();
          reject(new Error(reason));
        };
        opened.onMessage = (reply) => {
          stop();
          if (reply.kind !== 'greeting') return;
          resolve(new AdminSession({ process, socket: opened, threadId: reply.threadId, onEnd }));
        };
      });
    });
}

type AdminSocket = SimSocket<AdminReply, AdminRequest>;

interface Asked extends Translation {
  readonly resolve: (rows: readonly SqlRow[]) => void;
  readonly reject: (error: Error) => void;
}

class AdminSession implements SqlSession {
  readonly threadId: number;
  readonly #process: SimProcess;
  readonly #socket: AdminSocket;
  /** The pending statements in order. The first is running on the server. */
  readonly #asked: Asked[] = [];

  constructor(options: {
    readonly process: SimProcess;
    readonly socket: AdminSocket;
    readonly threadId: number;
    readonly onEnd: () => void;
  }) {
    const { process, socket, threadId, onEnd } = options;
    this.threadId = threadId;
    this.#process = process;
    this.#socket = socket;
    socket.onMessage = (reply) => {
      if (reply.kind === 'answer') this.#answered(reply.answer);
    };
    socket.onClose = (reason) => {
      onEnd();
      for (const { reject } of this.#asked.splice(0)) reject(new Error(reason));
    };
  }

  query(sql: string, values: readonly (string | number)[]): Promise<readonly SqlRow[]> {
    const translation = translate(sql, values);
    if (translation === null) {
      this.#process.simulation.violated('unknown-sql', `no simulated server understands ${sql}`);
      return Promise.reject(new Error('not understood'));
    }
    if (!this.#socket.isOpen) return Promise.reject(new Error('the connection is closed'));
    return new Promise((resolve, reject) => {
      this.#asked.push({ ...translation, resolve, reject });
      if (this.#asked.length === 1) this.#socket.send({ statement: translation.statement });
    });
  }

  destroy(): void {
    this.#socket.close();
  }

  #answered(answer: SimAnswer): void {
    const asked = this.#asked.shift();
    if (answer.kind === 'error') asked?.reject(serverError(answer));
    else asked?.resolve(asked.rows(answer));
    const [next] = this.#asked;
    if (next !== undefined) this.#socket.send({ statement: next.statement });
  }
}

/** Builds the error that a client library throws for a server's refusal. */
function serverError({ number, message }: Extract<SimAnswer, { readonly kind: 'error' }>): Error {
  return Object.assign(new Error(message), { errno: number, sqlState: 'HY000' });
}
