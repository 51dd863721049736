import { expect, test } from 'vitest';
import { SeededRandom } from '../../../../base/random.ts';
import { cutsText } from '../../../../cli/fault-test/nemesis/headlines.ts';
import { cutLinks } from '../../../../cli/fault-test/nemesis/topology.ts';

test.each([
  ['leader-in-minority', 'no traffic between n2 (primary) and n1, n3'],
  ['leader-mute', 'no traffic from n2 (primary) to n1, n3'],
  ['leader-deaf', 'no traffic from n1, n3 to n2 (primary)'],
] as const)('the partition %s is described as: %s', (variant, text) => {
  const links = cutLinks(variant, {
    ids: ['n1', 'n2', 'n3'],
    leader: 'n2',
    random: new SeededRandom(1),
  });
  expect(cutsText(links, 'n2')).toBe(text);
});
