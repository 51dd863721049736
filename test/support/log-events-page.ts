import { type LogLevel, logEvents } from '../../base/log-events.ts';

const introduction = `# Log events

A node writes one line of JSON to standard output for each event. Every line has \`time\`, \`level\`, \`node\` and \`event\`;
the other fields depend on the event. Event names are stable, so alerts can match on them. \`logLevel\` in
[\`node.yaml\`](configuration.md) sets the lowest level that is written, and is \`info\` by default. MySQL has its own error log
in the [data directory](data-directory.md).

To show only warnings and errors of a node that runs under systemd:

\`\`\`sh
journalctl -u binraft -o cat | grep -E '"level":"(warn|error)"'
\`\`\`

Many events have a \`reason\` with the cause. A \`code\` is explained in [Errors and exit statuses](errors.md).
`;

const headings: Readonly<Record<LogLevel, string>> = {
  error: 'Errors',
  warn: 'Warnings',
  info: 'Information',
  debug: 'Debugging',
};

/** The text of docs/reference/log-events.md. */
export function logEventsPage(): string {
  const sections = (Object.keys(headings) as LogLevel[]).map((level) => {
    const rows = Object.entries(logEvents[level])
      .toSorted(([one], [other]) => (one < other ? -1 : 1))
      .map(([event, meaning]) => `| \`${event}\` | ${meaning} |\n`);
    return `## ${headings[level]} (\`${level}\`)\n\n| event | meaning |\n|---|---|\n${rows.join('')}`;
  });
  return [introduction, ...sections].join('\n');
}
