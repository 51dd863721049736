import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type HandshakeFacts,
  IdleLinks,
  idleLinkMs,
  idleLinksMax,
  type LinkTime,
  refusalBudget,
} from '../../../proxy/core/idle-links.ts';

const workers = idleLinksMax / 4;

interface ModelLink extends HandshakeFacts {
  state: 'busy' | 'idle' | 'ended';
  idleSinceMs: number;
  isOutdated: boolean;
}

function at(ms: number): LinkTime {
  return { monotonicMs: ms, wallMs: ms };
}

/** All links of a worker, with what has happened to each. */
class Model {
  readonly links: ModelLink[] = [];
  readonly idle = new IdleLinks<ModelLink>(workers, (link) => {
    expect(link.state).toBe('idle');
    link.state = 'ended';
  });
  nowMs = 0;
  removed: readonly string[] = [];
  isClosed = false;

  connect(peer: string, route: string | null, lifeMs = Number.POSITIVE_INFINITY): ModelLink {
    const facts = { peer, route, generation: this.idle.generation };
    const history = { state: 'busy', idleSinceMs: 0, isOutdated: false } as const;
    const link = { ...facts, ...history, validUntilMs: this.nowMs + lifeMs };
    this.links.push(link);
    return link;
  }

  endSession(link: ModelLink): ModelLink {
    link.state = 'idle';
    link.idleSinceMs = this.nowMs;
    this.idle.add(link, at(this.nowMs));
    return link;
  }

  inState(state: ModelLink['state']): readonly ModelLink[] {
    return this.links.filter((link) => link.state === state);
  }

  isShutOut(link: ModelLink): boolean {
    return link.isOutdated || this.isClosed || this.removed.includes(link.peer);
  }

  isUsable(link: ModelLink): boolean {
    const isFresh = this.nowMs < link.idleSinceMs + idleLinkMs && this.nowMs < link.validUntilMs;
    return link.state === 'idle' && isFresh && !this.isShutOut(link);
  }
}

type Act = (model: Model, peer: string, number: number) => void;

const dial: Act = (model, peer, number) => {
  const route = `${peer} ${number % 2}`;
  const usable = model.links.filter((link) => link.route === route && model.isUsable(link));
  const taken = model.idle.take(route, at(model.nowMs));
  expect(taken === null ? usable.length === 0 : usable.includes(taken)).toBe(true);
  if (taken === null) model.connect(peer, route, 3000 * number);
  else taken.state = 'busy';
};
const accept: Act = (model, peer, number) => {
  const accepted = model.links.filter(({ route }) => route === null);
  const link = accepted[number] ?? model.connect(peer, null, 3000 * number);
  const isUsable = model.isUsable(link);
  expect(model.idle.admits(link, at(model.nowMs), 0)).toBe(isUsable);
  if (isUsable) link.state = 'busy';
};
const endSession: Act = (model, _peer, number) => {
  const busy = model.inState('busy');
  const link = busy[number % busy.length];
  if (link !== undefined) model.endSession(link);
};
const rareActs: readonly Act[] = [
  (model, _peer, number) => {
    model.nowMs += 1000 * number;
  },
  (model) => {
    model.idle.expire(at(model.nowMs));
    expect(model.inState('idle').every((link) => model.isUsable(link))).toBe(true);
  },
  (model) => {
    for (const link of model.links) link.isOutdated = true;
    model.idle.renew();
  },
  (model, peer, number) => {
    model.removed = number % 2 === 0 ? [peer] : [];
    model.idle.shutOut(model.removed);
  },
  (model, peer) => {
    model.idle.distrust(peer);
    expect(model.inState('idle').map((link) => link.peer)).not.toContain(peer);
  },
  (model, _peer, number) => {
    const link = model.links[number];
    if (link === undefined) return;
    link.state = 'ended';
    model.idle.delete(link);
  },
  (model, _peer, number) => {
    model.isClosed ||= number === 5;
    if (model.isClosed) model.idle.close();
  },
];

test('a session gets a link exactly if an idle one may still be trusted, and none is forgotten', async () => {
  const act = fc.oneof(
    { arbitrary: fc.constantFrom(dial, accept, endSession, endSession), weight: 5 },
    { arbitrary: fc.constantFrom(...rareActs), weight: 1 },
  );
  const step = fc.tuple(act, fc.constantFrom('n1', 'n2'), fc.nat(12));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 150, size: 'max' }), (steps) => {
      const model = new Model();
      for (const [perform, peer, number] of steps) {
        perform(model, peer, number);
        const idle = model.inState('idle');
        expect(new Set(model.idle.links).symmetricDifference(new Set(idle)).size).toBe(0);
        expect(idle.length).toBeLessThanOrEqual(idleLinksMax / workers);
        expect(idle.some((link) => model.isShutOut(link))).toBe(false);
      }
    }),
    { seed: 103, numRuns: 200 },
  );
});

test('the link that was used last is taken first, and the oldest one makes room', () => {
  const model = new Model();
  const links = Array.from({ length: 5 }, () => model.endSession(model.connect('n1', 'route')));
  expect(links[0]?.state).toBe('ended');
  expect(model.idle.take('route', at(0))).toBe(links[4]);
});

test('a worker that has more sessions than the others refuses links, within a budget', () => {
  const model = new Model();
  const refusals = (surplus: number): number =>
    Array.from({ length: 100 }, () =>
      model.idle.admits(model.endSession(model.connect('n1', null)), at(model.nowMs), surplus),
    ).filter((isAdmitted) => !isAdmitted).length;

  expect([refusals(1), refusals(2), refusals(2)]).toEqual([0, refusalBudget.max, 0]);
  model.nowMs += refusalBudget.refillMs;
  expect(refusals(2)).toBe(1);
  model.nowMs += 100 * refusalBudget.refillMs;
  expect(refusals(2)).toBe(refusalBudget.max);
});
