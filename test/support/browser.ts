import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Browser, chromium, type Locator, type Page } from 'playwright-core';
import { eventually } from './eventually.ts';

/** The Chromium on PATH; null if there is none. */
export const chromiumPath: string | null =
  (process.env['PATH'] ?? '')
    .split(':')
    .flatMap((directory) => ['chromium', 'chromium-browser'].map((name) => join(directory, name)))
    .find(existsSync) ?? null;

export const noChromium = 'there is no chromium on PATH (Debian: apt-get install chromium)';

/** The browser's own requests to the internet are switched off. */
export function launchBrowser(): Promise<Browser> {
  if (chromiumPath === null) throw new Error(noChromium);
  const args = ['--disable-gpu', '--disable-quic', '--disable-background-networking'];
  return chromium.launch({ executablePath: chromiumPath, args, timeout: 240_000 });
}

/** Waits until the page's headline has this text. */
export async function headlineIs(page: Page, text: string): Promise<void> {
  await page.getByRole('heading', { level: 1, name: text, exact: true }).waitFor();
}

/** Signs in as the administrator, with the keyboard alone. */
export async function signIn(page: Page, password: string): Promise<void> {
  await page.getByRole('banner').getByRole('button', { name: 'Sign in' }).press('Enter');
  await page.getByLabel('Password').waitFor();
  await page.keyboard.type(password);
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Sign out' }).waitFor();
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
}

/**
 * Opens a dialog with the keyboard. The page disables its buttons whenever its data is not current,
 * so the key is pressed until the button has taken it.
 */
export async function openDialog(button: Locator): Promise<void> {
  await eventually(async () => {
    if (await button.isEnabled()) await button.press('Enter');
    return (await button.page().getByRole('dialog').isVisible()) || null;
  }, 'the button has opened a dialog');
}
