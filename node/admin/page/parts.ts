import { type ComponentChildren, h } from 'preact';
import { useState } from 'preact/hooks';

// Small pieces that several sections use. Text always becomes a text node, never HTML.

/** The colour of a state. It is always shown together with a word or an icon. */
export type Tone = 'error' | 'good' | 'neutral' | 'warn';

const iconPaths: Readonly<Record<Tone, string>> = {
  good: 'm7 12.5 3.3 3.3L17 9',
  warn: 'M12 7v6m0 4v.01',
  error: 'm8.5 8.5 7 7m0-7-7 7',
  neutral: 'M8 12h8',
};

export function icon(tone: Tone): ComponentChildren {
  return h(
    'svg',
    { class: `icon ${tone}`, viewBox: '0 0 24 24', 'aria-hidden': true },
    h('circle', { cx: 12, cy: 12, r: 12 }),
    h('path', { d: iconPaths[tone] }),
  );
}

export function badge(tone: Tone, text: string): ComponentChildren {
  return h('span', { class: `badge ${tone}` }, text);
}

interface SectionOptions {
  readonly title: string;
  /** Shown at the end of the heading's line. */
  readonly aside?: ComponentChildren;
  /** Says how old the content is, if it is not current. The content is then greyed out. */
  readonly staleNotice: string | null;
}

export function section(
  { title, aside, staleNotice }: SectionOptions,
  ...children: ComponentChildren[]
): ComponentChildren {
  const id = title.toLowerCase();
  return h(
    'section',
    { id, class: staleNotice === null ? '' : 'stale', 'aria-labelledby': `${id}-title` },
    h(
      'div',
      { class: 'section-head' },
      h('h2', { id: `${id}-title` }, title),
      staleNotice !== null && h('span', { class: 'note' }, staleNotice),
      aside,
    ),
    ...children,
  );
}

/** A row of buttons of which one is pressed. */
export function choice<Value>(
  label: string,
  options: readonly (readonly [text: string, value: Value])[],
  chosen: Value,
  choose: (value: Value) => void,
): ComponentChildren {
  const buttons = options.map(([text, value]) =>
    h(
      'button',
      { type: 'button', 'aria-pressed': value === chosen, onClick: () => choose(value) },
      text,
    ),
  );
  return h('div', { class: 'choice', role: 'group', 'aria-label': label }, buttons);
}

/** A shell command. Browsers offer the clipboard only over HTTPS and on loopback. */
export function Command({ line }: { readonly line: string }): ComponentChildren {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(line);
    setCopied(true);
    setTimeout(() => setCopied(false), 1500);
  };
  return h(
    'div',
    { class: 'command' },
    h('code', null, line),
    isSecureContext &&
      h('button', { type: 'button', onClick: () => void copy() }, isCopied ? 'Copied' : 'Copy'),
  );
}
