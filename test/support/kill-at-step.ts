// With `node --import 'kill-at-step.ts?TEXT'`, the process is killed when it has announced a step
// of a cutover or an adoption with this text. The step before it has been taken, and this one not.

const text = decodeURIComponent(new URL(import.meta.url).search.slice(1));
const write = process.stdout.write.bind(process.stdout);

process.stdout.write = (chunk: string): boolean => {
  if (chunk.includes(` s  ${text}`) || chunk.includes(`… ${text}`))
    process.kill(process.pid, 'SIGKILL');
  return write(chunk);
};
