import { expect, test } from 'vitest';
import { svg } from '../../../../cli/fault-test/report/svg.ts';

test('markup is nested, and attributes are escaped', () => {
  const { markup } = svg('g', { id: 'a"b' }, [svg('rect', { x: 1.234 }), svg('text', {}, '<')]);

  expect(markup).toBe('<g id="a&quot;b">\n<rect x="1.2"/>\n<text>&lt;</text>\n</g>');
});
