import Fastify, {
  type FastifyError,
  type FastifyInstance,
  type preSerializationHookHandler,
} from 'fastify';
import { codeOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { addressText } from '../../base/host.ts';
import { PendingLogins } from '../../base/pending-logins.ts';
import type { ListenAddress } from '../../base/port-listener.ts';
import { withoutValues } from '../cluster/status/private-values.ts';
import { AdminListener } from './admin-listener.ts';
import { uploadType } from './client/http-request.ts';
import { RequestAudit } from './request-audit.ts';
import { RequestGuard } from './request-guard.ts';
import { recordRequests } from './request-record.ts';
import { refused } from './route.ts';
import { adminRoutes, type RouteParts } from './routes.ts';

export interface AdminServerOptions extends Omit<RouteParts, 'guard'> {
  readonly listen: ListenAddress;
}

const defaultBodyBytesMax = 16 * 1024;

function refuseSchema(): never {
  throw new Error('the routes of the admin port check their requests with zod');
}

/** Fastify would otherwise load its compilers of JSON Schema, which delay the start of a node. */
const schemaController = {
  compilersFactory: { buildValidator: refuseSchema, buildSerializer: refuseSchema },
};

/** The admin port: serves the table in `routes.ts` over HTTP and HTTPS. */
export class AdminServer {
  readonly #options: AdminServerOptions;
  readonly #http: FastifyInstance;
  readonly #pending: PendingLogins;
  #listener: AdminListener | null = null;

  constructor(options: AdminServerOptions) {
    const { access, audit, members, clock, logger } = options;
    this.#options = options;
    this.#http = Fastify({ logger: false, bodyLimit: defaultBodyBytesMax, schemaController });
    // A browser lets a page of another site send plain text without asking for permission.
    this.#http.removeContentTypeParser('text/plain');
    this.#http.addContentTypeParser(uploadType, (_request, _body, done) => done(null));
    const names = members.map(({ host }) => host);
    this.#pending = new PendingLogins(clock);
    const guard = new RequestGuard(access, { names, pending: this.#pending, clock, logger });
    const served: string[] = [];
    this.#handleErrors(served);
    recordRequests(this.#http, guard, logger);
    if (audit !== undefined) new RequestAudit(audit, guard, clock).addHooks(this.#http);
    const hideValues: preSerializationHookHandler = (request, { statusCode }, answer, pass) =>
      pass(
        null,
        statusCode < 400 && guard.isAdministrator(request) ? answer : withoutValues(answer),
      );
    for (const [method, url, who, handler, bodyBytesMax] of adminRoutes({ ...options, guard })) {
      if (handler === undefined) continue;
      const bodyLimit = bodyBytesMax ?? defaultBodyBytesMax;
      const preSerialization = who === 'read' ? [hideValues] : [];
      const onRequest = guard.for(who);
      this.#http.route({ method, url, bodyLimit, onRequest, preSerialization, handler });
      served.push(`${method} ${url}`);
    }
  }

  /** Rejects with FatalError PORT_TAKEN. */
  async open(): Promise<void> {
    const { host, port } = this.#options.listen;
    await this.#http.ready();
    this.#listener = new AdminListener(this.#http.routing, this.#options.access.tls, this.#pending);
    try {
      await this.#listener.open(this.#options.listen);
    } catch (cause) {
      if (codeOf(cause) !== 'EADDRINUSE') throw cause;
      throw new FatalError('PORT_TAKEN', `admin port ${addressText(host, port)} is taken`, {
        cause,
      });
    }
  }

  async close(): Promise<void> {
    await this.#listener?.close();
    await this.#http.close();
  }

  /** Gives the errors that Fastify finds the same shape as ours: a code and a message. */
  #handleErrors(served: readonly string[]): void {
    this.#http.setErrorHandler((thrown: FastifyError, _request, reply) => {
      const status = thrown.statusCode ?? 500;
      if (status < 500) {
        return reply.code(status).send({ code: 'ADMIN_BAD_REQUEST', message: thrown.message });
      }
      this.#options.logger.error('admin-failed', { message: thrown.message, stack: thrown.stack });
      return refused(reply, status, thrown.message);
    });
    this.#http.setNotFoundHandler((request, reply) => {
      const message = `no route ${request.method} ${request.url}; there are ${served.join(', ')}`;
      return reply.code(404).send({ code: 'ADMIN_BAD_REQUEST', message });
    });
  }
}
