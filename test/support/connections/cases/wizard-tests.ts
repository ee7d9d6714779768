import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../cli/process.ts';
import {
  DECLINE_APPLY,
  DOWN,
  ENTER,
  INTERRUPT,
  type PromptResponse,
  runCommandWithPrompts,
} from '../../cli/prompts.ts';
import { unwrap } from '../../cli/remaining-steps.ts';
import { useBigipTarget } from '../servers.ts';
import { KEY_USAGE } from './table.ts';
import { certificates, type Form, type Hosts, resolveEndpoints } from './world.ts';

const CA: PromptResponse = ['etcd CA certificate file', certificates.ca + ENTER];

const CLIENT_FILES: readonly PromptResponse[] = [
  ['etcd client certificate file', certificates.client.cert + ENTER],
  ['etcd client key file:', certificates.client.key + ENTER],
];

const REMAINING_PROMPTS: readonly PromptResponse[] = [
  ['Site name:', ENTER],
  ['management address', ENTER],
  ['BIG-IP 1: mode:', ENTER],
  ['BIG-IP 1: name:', ENTER],
  ['underlay self IP', `10.1.10.245${ENTER}`],
  ['VTEP MAC', `00:0c:29:2e:db:2e${ENTER}`],
  ['pod subnet to reserve:', ENTER],
  ['overlay self IP on the tunnel:', ENTER],
  ['Does F5 Container Ingress Services (CIS)', DOWN + ENTER],
  ['Add another BIG-IP?', ENTER],
  ['Write flannel-bigip.yaml?', ENTER],
  DECLINE_APPLY,
];

/** Defines the tests of a bare `init` in a terminal. */
export function defineWizardTests({ command, isExecutable }: Form, hosts: Hosts): void {
  async function runWizard(endpoints: string, responses: readonly PromptResponse[]) {
    const cwd = temporaryFolder();
    const { code, screen } = await runCommandWithPrompts([...command, 'init'], cwd, [
      ['etcd endpoints:', resolveEndpoints(endpoints, hosts) + ENTER],
      ...responses,
    ]);
    return { code, screen: unwrap(screen), siteFile: path.join(cwd, 'flannel-bigip.yaml') };
  }

  describe('a bare init', () => {
    const nonSigningBigip = useBigipTarget(() => Promise.reject(), certificates.nonSigningServer);

    it.each([
      'https://tls13',
      'tls13',
      'tls12',
      'tls12,closed',
      'nonSigning,tls13',
      ...(isExecutable ? [] : ['nonSigning']),
    ])('asks for the CA and the client certificate of %s', async (endpoints) => {
      // Node.js verifies the server after the handshake. With TLS 1.2, etcd has rejected the client by then.
      const isCaLast = endpoints.startsWith('tls12') && !isExecutable;
      const files = isCaLast ? [...CLIENT_FILES, CA] : [CA, ...CLIENT_FILES];
      const { code, siteFile } = await runWizard(endpoints, [...files, ...REMAINING_PROMPTS]);
      expect(code).toBe(0);
      expect(readFileSync(siteFile, 'utf8')).toMatch(
        /endpoints:.*https:.*ca\.pem.*cert: .*client\.pem/s,
      );
    });

    if (!isExecutable) return;

    it("names the key usage of etcd's certificate", async () => {
      const { screen } = await runWizard('nonSigning', [['without reading etcd?', INTERRUPT]]);
      expect(screen).toMatch(KEY_USAGE);
    });

    it("names the key usage of a BIG-IP's certificate", async () => {
      const { screen } = await runWizard('plain', [
        ['Site name:', ENTER],
        ['management address', nonSigningBigip.getUrl() + ENTER],
        ['npm build', INTERRUPT],
      ]);
      expect(screen).toMatch(KEY_USAGE);
      expect(screen).not.toContain('No BIG-IP responds');
    });
  });
}
