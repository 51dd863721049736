// The generated text of a page stands between `<!-- name -->` and `<!-- /name -->`.

export function replaceSection(page: string, name: string, content: string): string {
  const place = placeOf(page, name);
  // A page whose markers a person has taken out is left as it is.
  if (place === null) return page;
  return `${page.slice(0, place.from)}\n\n${content}\n\n${page.slice(place.to)}`;
}

/** Null if the page lacks the markers. */
export function sectionOf(page: string, name: string): string | null {
  const place = placeOf(page, name);
  return place === null ? null : page.slice(place.from, place.to).trim();
}

function placeOf(
  page: string,
  name: string,
): { readonly from: number; readonly to: number } | null {
  const begin = `<!-- ${name} -->`;
  const from = page.indexOf(begin);
  const to = page.indexOf(`<!-- /${name} -->`);
  return from < 0 || to < from ? null : { from: from + begin.length, to };
}
