import { canPrompt, type Runtime } from '../../../io/output/runtime.ts';
import { askConfirmation } from '../../../io/output/terminal/ask.ts';
import { writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';
import {
  describeUntrustedCertificate,
  TRUST_AND_STORE_QUESTION,
} from '../pure/untrusted-certificate.ts';

/** The question, and the way to accept a certificate without a terminal, by how long the acceptance lasts. */
const PROMPTS = {
  'site-file': {
    question: TRUST_AND_STORE_QUESTION,
    fix: 'Set management.fingerprint in the site file.',
  },
  'this-run': {
    question: 'Trust this certificate for this run?',
    fix: 'Pass --bigip URL,fingerprint=VALUE.',
  },
};

/**
 * Shows the fingerprint of an untrusted certificate, and returns whether the user accepts it. As in
 * `init`, a run without a terminal or with `--yes` never accepts a certificate.
 */
export async function confirmCertificate(
  url: string,
  fingerprint: string,
  { yes, scope }: { readonly yes?: boolean | undefined; readonly scope: keyof typeof PROMPTS },
  runtime: Runtime,
): Promise<boolean> {
  const warning = `warning: ${describeUntrustedCertificate(url, fingerprint)}`;
  writeWrapped(runtime.stderr, warning, runtime.env);
  if (yes || !canPrompt(runtime)) return false;

  const { question, fix } = PROMPTS[scope];
  return askConfirmation(runtime, question, fix);
}
