import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client, type ClientReadableStream, credentials, Metadata } from '@grpc/grpc-js';
import type { MethodDefinition, ServiceDefinition } from '@grpc/proto-loader';
import { basicAuthorization } from '../../../cli/client/administrator.ts';
import type { ChangeRecord } from '../../../node/changes/debezium/record-lines.ts';
import {
  changesService,
  clusterService,
  type FollowRequest,
  loadContract,
} from '../../../node/changes/grpc/contract.ts';
import type { Topology } from '../../../node/cluster/topology.ts';
import type { ChangeEvent } from './change-event.ts';

export interface GrpcBatch {
  readonly events: readonly ChangeEvent[];
  readonly cursor: string;
  readonly warnings: readonly string[];
}

export interface GrpcRecords extends Omit<GrpcBatch, 'events'> {
  readonly records: readonly ChangeRecord[];
}

const contract = loadContract();

/** A client of one node of a cluster that `binraft up` runs in `directory`. */
export class GrpcClient implements Disposable {
  readonly #client: Client;
  readonly #metadata = new Metadata();
  readonly #calls: ClientReadableStream<unknown>[] = [];

  constructor(directory: string, port: number, login: { user?: string; password?: string } = {}) {
    const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
    const { user = 'binlog', password = read(`${user}.password`).trim() } = login;
    const tls = credentials.createSsl(Buffer.from(read('ca.pem')));
    this.#client = new Client(`localhost:${port}`, tls, {
      'grpc.enable_http_proxy': 0,
      'grpc-node.flow_control_window': 4 * 1024 * 1024,
    });
    this.#metadata.set('authorization', basicAuthorization(user, password));
  }

  async *follow(request: Partial<FollowRequest>): AsyncGenerator<GrpcBatch> {
    const batches = this.#stream<Omit<GrpcBatch, 'events'> & { readonly events: string }>(
      changesService,
      'Follow',
      request,
    );
    for await (const batch of batches) yield { ...batch, events: JSON.parse(batch.events) };
  }

  followDebezium(request: Partial<FollowRequest>): AsyncIterableIterator<GrpcRecords> {
    return this.#stream(changesService, 'FollowDebezium', request);
  }

  watch(): AsyncIterableIterator<Topology> {
    return this.#stream(clusterService, 'Watch', {});
  }

  /** On the wire, a single answer is a stream of one. */
  async status(): Promise<{ readonly state: Topology; readonly json: string }> {
    return (await this.#stream<never>(clusterService, 'GetStatus', {}).next()).value;
  }

  [Symbol.dispose](): void {
    for (const call of this.#calls) call.cancel();
    this.#client.close();
  }

  #stream<Answer extends object>(
    service: string,
    name: string,
    request: object,
  ): AsyncIterableIterator<Answer> {
    const method = (contract[service] as ServiceDefinition)[name] as MethodDefinition<
      object,
      object
    >;
    const { path, requestSerialize: write, responseDeserialize: read } = method;
    const call = this.#client.makeServerStreamRequest(path, write, read, request, this.#metadata);
    this.#calls.push(call.on('error', () => undefined));
    return call[Symbol.asyncIterator]();
  }
}
