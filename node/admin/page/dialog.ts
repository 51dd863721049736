import { type ComponentChildren, h } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ActionResult, PageAction } from './actions.ts';
import { Command, icon } from './parts.ts';
import type { PageStore } from './store.ts';

interface DialogOptions {
  readonly store: PageStore;
  /** Null for a dialog that only signs in. */
  readonly action: PageAction | null;
  readonly onClose: () => void;
}

/** Asks for the administrator's password if there is no login yet, and confirms an action. */
export function Dialog({ store, action, onClose }: DialogOptions): ComponentChildren {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isBusy, setBusy] = useState(false);
  const [refusal, setRefusal] = useState<string | null>(null);
  const [result, setResult] = useState<ActionResult | null>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const close = (): void => dialog.current?.close();

  const submit = async (form: HTMLFormElement): Promise<void> => {
    const fields = new FormData(form);
    const typed = { user: String(fields.get('user')), password: String(fields.get('password')) };
    setBusy(true);
    setRefusal(store.login === null ? await store.signIn(typed) : null);
    if (store.login !== null && action === null) close();
    // The dialog may have been cancelled during the login.
    if (store.login !== null && action !== null && dialog.current?.open === true)
      setResult(await action.run(store.login));
    setBusy(false);
  };
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (!isBusy && result === null) void submit(event.target as HTMLFormElement);
  };

  const needsLogin = store.login === null;
  const canSubmit = result === null && (isSecureContext || !needsLogin);
  const submitText = isBusy ? 'Working…' : (action?.label ?? 'Sign in');
  return h(
    'dialog',
    { ref: dialog, onClose, 'aria-labelledby': 'dialog-title' },
    h(
      'form',
      { onSubmit },
      h('h2', { id: 'dialog-title' }, action?.question ?? 'Sign in as an administrator'),
      action && [h('p', null, action.effect), h(Command, { line: action.command })],
      needsLogin && result === null && loginFields(),
      outcomeLine(refusal === null ? result : { tone: 'error', text: refusal }),
      h(
        'div',
        { class: 'buttons' },
        h(
          'button',
          { type: 'button', autofocus: !needsLogin, onClick: close },
          result === null && !isBusy ? 'Cancel' : 'Close',
        ),
        canSubmit &&
          h('button', { type: 'submit', class: 'main', 'aria-disabled': isBusy }, submitText),
      ),
    ),
  );
}

function outcomeLine(outcome: ActionResult | null): ComponentChildren {
  const content = outcome && [icon(outcome.tone), h('span', null, outcome.text)];
  return h('p', { class: 'outcome', role: 'status' }, content);
}

/** A password is asked for only over HTTPS or on loopback, where nobody else can read it. */
function loginFields(): ComponentChildren {
  if (!isSecureContext) {
    const href = `https://${location.host}${location.pathname}`;
    return h(
      'p',
      null,
      'This connection is not encrypted, so the page does not ask for a password. ',
      h('a', { href }, 'Open the page over HTTPS'),
      '.',
    );
  }
  return h(
    'div',
    { class: 'login' },
    h(
      'label',
      null,
      'User',
      h('input', { name: 'user', defaultValue: 'administrator', autocomplete: 'username' }),
    ),
    h(
      'label',
      null,
      'Password',
      h('input', {
        name: 'password',
        type: 'password',
        required: true,
        autofocus: true,
        autocomplete: 'current-password',
      }),
    ),
    h('p', { class: 'note' }, 'The password is in the file administrator.password on each node.'),
  );
}
