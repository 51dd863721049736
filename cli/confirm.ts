import { createInterface } from 'node:readline/promises';

/** Asks a person at the terminal for a yes or no. Scripts have no terminal, and get a yes. */
export async function confirmAtTerminal(question: string): Promise<boolean> {
  const { stdin, stdout } = process;
  if (!stdin.isTTY || !stdout.isTTY) return true;
  const person = createInterface({ input: stdin, output: stdout });
  try {
    // Ctrl-C and Ctrl-D reject the question.
    const answer = await person.question(`${question} [y/N] `).catch(() => '');
    return /^y(?:es)?$/i.test(answer.trim());
  } finally {
    person.close();
  }
}
