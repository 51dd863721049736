/** Replaces the generated text between `<!-- name -->` and `<!-- /name -->` in a page. */
export function replaceSection(page: string, name: string, content: string): string {
  const [begin, end] = [`<!-- ${name} -->`, `<!-- /${name} -->`];
  const from = page.indexOf(begin);
  const to = page.indexOf(end);
  // A page whose markers a person has taken out is left as it is.
  if (from < 0 || to < from) return page;
  return `${page.slice(0, from + begin.length)}\n\n${content}\n\n${page.slice(to)}`;
}
