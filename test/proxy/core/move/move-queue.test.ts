import { expect, test } from 'vitest';
import { MoveQueue } from '../../../../proxy/core/move/move-queue.ts';

function queueUnderTest(idleMax = 1) {
  const queue = new MoveQueue({ idleMax, urgentMax: 2 });
  const begun: string[] = [];
  const add = (name: string, { isUrgent = false } = {}) => {
    const move = {
      isUrgent,
      isOverdue: false,
      reconsider: (): void => {
        if (queue.admits(move)) begun.push(name);
      },
    };
    move.reconsider();
    return move;
  };
  return { queue, begun, add };
}

test('urgent moves begin first, and idle ones after them, one at a time', () => {
  const { queue, begun, add } = queueUnderTest();
  const first = add('urgent 1', { isUrgent: true });
  const idle = add('idle 1');
  add('idle 2');
  const second = add('urgent 2', { isUrgent: true });

  queue.remove(first);
  expect(begun.splice(0)).toEqual(['urgent 1', 'urgent 2']);
  queue.remove(second);
  expect(begun.splice(0)).toEqual(['idle 1']);
  queue.remove(idle);
  expect(begun).toEqual(['idle 2']);
});

test('several idle moves run together, but none begins beside an urgent one', () => {
  const { queue, begun, add } = queueUnderTest(2);
  const [first, second] = [add('idle 1'), add('idle 2'), add('idle 3')];
  add('urgent', { isUrgent: true });

  for (const move of [first, second]) queue.remove(move);

  expect(begun).toEqual(['idle 1', 'idle 2', 'urgent']);
});

test('a waiting move that becomes urgent overtakes the others, and begins only once', () => {
  const { queue, begun, add } = queueUnderTest();
  const [running, waiting, woken] = [add('running'), add('waiting'), add('woken')];

  woken.isUrgent = true;
  woken.reconsider();
  for (const move of [running, woken, waiting]) queue.remove(move);

  expect(begun).toEqual(['running', 'woken', 'waiting']);
});

test('urgent moves run a few at a time, in the order in which they became urgent', () => {
  const { queue, begun, add } = queueUnderTest();
  const [first, second] = [add('first', { isUrgent: true }), add('second', { isUrgent: true })];
  const [idle, woken] = [add('idle'), add('woken')];
  const third = add('third', { isUrgent: true });
  woken.isUrgent = true;
  for (const move of [idle, woken, third]) move.reconsider();
  expect(begun.splice(0)).toEqual(['first', 'second']);

  for (const move of [first, second, third]) queue.remove(move);
  expect(begun.splice(0)).toEqual(['third', 'woken']);
  queue.remove(woken);
  expect(begun).toEqual(['idle']);
});

test('an overdue move does not wait for those that hang', () => {
  const { begun, add } = queueUnderTest();
  for (const name of ['first', 'second']) add(name, { isUrgent: true });
  const overdue = add('overdue', { isUrgent: true });

  overdue.isOverdue = true;
  overdue.reconsider();

  expect(begun).toEqual(['first', 'second', 'overdue']);
});
