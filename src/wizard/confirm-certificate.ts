import { describeUntrustedCertificate } from '../init/untrusted-certificate.ts';
import { canPrompt, type Runtime } from '../output/runtime.ts';
import { askConfirmation } from '../output/terminal/ask.ts';
import { writeWrapped } from '../output/terminal/write-wrapped.ts';

/**
 * Shows the fingerprint of an untrusted certificate, and returns whether the user accepts it. As in
 * `init`, a run without a terminal or with `--yes` never accepts a certificate.
 */
export async function confirmCertificate(
  url: string,
  fingerprint: string,
  { yes }: { readonly yes?: boolean | undefined },
  runtime: Runtime,
): Promise<boolean> {
  const warning = `warning: ${describeUntrustedCertificate(url, fingerprint)}`;
  writeWrapped(runtime.stderr, warning, runtime.env);
  if (yes || !canPrompt(runtime)) return false;

  return askConfirmation(
    runtime,
    'Trust this certificate, and add its fingerprint to the site file?',
    'Set management.fingerprint in the site file.',
  );
}
