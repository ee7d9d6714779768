// These tests hold unusual kubeconfigs against the real kubectl.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  listContextNames,
  loadKubeconfigFiles,
} from '../../src/providers/kubernetes/credentials/kubeconfig-files.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { clusterStoreJson, expectedNodeAnnotations } from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const VIEW_ADVICE = 'kubectl config view';
const NO_VIEW_ADVICE = expect.not.stringContaining(VIEW_ADVICE);

let api: ApiServer;
let token: string;
/** The complete entries of the context `prod`. */
let main: string;
let prod: string;
let reader: string;

beforeEach(async () => {
  api = await startApiServer([nodeObject(1, { annotations: expectedNodeAnnotations(1) })]);
  const { clusters, users } = JSON.parse(readFileSync(api.kubeconfig('reader'), 'utf8'));
  token = users[0].user.token;
  main = `{ name: main, cluster: ${JSON.stringify(clusters[0].cluster)} }`;
  prod = '{ name: prod, context: { cluster: main, user: reader } }';
  reader = `{ name: reader, user: { token: ${token} } }`;
});
afterEach(() => api.stop());

function formatKubeconfig({ clusters = [main], contexts = [prod], users = [reader] } = {}): string {
  const formatList = (entries: string[]) => entries.map((entry) => `\n- ${entry}`).join('');
  return `apiVersion: v1
kind: Config
current-context: prod
clusters:${formatList(clusters)}
contexts:${formatList(contexts)}
users:${formatList(users)}
`;
}

/** Saves each text as a kubeconfig, and returns their paths as a list for KUBECONFIG. */
function saveKubeconfigs(...texts: string[]): string {
  const files = texts.map((text) => path.join(temporaryFolder({ config: text }), 'config'));
  return files.join(path.delimiter);
}

function diff(list: string | null, flags: string[] = [], siteSuffix = '') {
  const cwd = temporaryFolder({
    'flannel-bigip.yaml': DEFAULT_SITE_YAML + siteSuffix,
    'etcd.json': clusterStoreJson([1]),
  });
  const args = ['diff', '--only', 'nodes', '--endpoints', 'file:etcd.json', '--verbose'];
  if (list !== null) args.push('--kubeconfig', list);
  return runCliFast([...args, ...flags], { cwd });
}

function kubectl(list: string, ...args: string[]) {
  const env = { PATH: process.env['PATH'], HOME: temporaryFolder(), KUBECONFIG: list };
  return promisify(execFile)('kubectl', args, { env });
}

const listRequestUsers = () => [...new Set(api.requests.map(({ user }) => user))];

async function expectToWork(list: string, siteSuffix = ''): Promise<void> {
  const { code, stderr } = await diff(list, [], siteSuffix);
  expect([0, 2], stderr).toContain(code);
  expect(listRequestUsers()).toEqual(['reader']);
}

describe('a kubeconfig that kubectl accepts', () => {
  const withCluster = (entry: string) => formatKubeconfig({ clusters: [entry, main] });
  const withContext = (entry: string) => formatKubeconfig({ contexts: [entry, prod] });
  const withUser = (entry: string) => formatKubeconfig({ users: [entry, reader] });

  it.each<[string, () => string[]]>([
    ['a context without a cluster', () => [withContext('{ name: prdo, context: { user: a } }')]],
    ['a context without a body', () => [withContext('{ name: prdo }')]],
    ['a cluster without a server', () => [withCluster('{ name: old, cluster: {} }')]],
    ['a cluster without a body', () => [withCluster('{ name: old, cluster: null }')]],
    ['a cluster without a scheme', () => [withCluster('{ name: old, cluster: { server: a } }')]],
    ['a user without a name', () => [withUser('{ user: { token: a } }')]],
    ['a user with a lost token-file', () => [withUser('{ name: a, user: { token-file: /a } }')]],
    ['a null cluster', () => [withCluster('null')]],
    ['a null context', () => [withContext('null')]],
    ['a null user', () => [withUser('null')]],
    ['--- at its end', () => [`${formatKubeconfig()}---\n`]],
    ['--- at its start', () => [`# Production\n---\n${formatKubeconfig()}`]],
    ['a second document', () => [`${formatKubeconfig()}---\ncurrent-context: other\n`]],
    ['an invalid second document', () => [`${formatKubeconfig()}---\n[[ :\n\t{`]],
    ['an empty file before it', () => ['', formatKubeconfig()]],
    ['a file of comments before it', () => ['# Nothing yet\n', formatKubeconfig()]],
    [
      'token twice',
      () => [formatKubeconfig({ users: [reader.replace('token:', 'token: old, token:')] })],
    ],
    [
      'a token from a merge key',
      () => [
        formatKubeconfig({
          users: [
            `{ name: a, user: &a { token: ${token} } }`,
            '{ name: reader, user: { <<: *a } }',
          ],
        }),
      ],
    ],
    [
      'another cluster of the same name in a later file',
      () => [
        formatKubeconfig(),
        formatKubeconfig({
          clusters: ['{ name: main, cluster: { server: "https://a.invalid" } }'],
        }),
      ],
    ],
  ])('works with %s', async (_, buildTexts) => {
    const list = saveKubeconfigs(...buildTexts());

    await expectToWork(list);
    await kubectl(list, 'get', '--raw', '/api/v1/nodes');
    expect(listRequestUsers()).toEqual(['reader']);
  });
});

describe('an incomplete entry that the selected context needs', () => {
  const NO_SERVER = '{ name: main, cluster: { insecure-skip-tls-verify: true } }';
  const withServer = (server: string) =>
    formatKubeconfig({ clusters: [`{ name: main, cluster: { server: "${server}" } }`] });

  async function expectError(list: string, texts: unknown[], flags: string[] = [], site = '') {
    const stderr = [...texts, NO_VIEW_ADVICE, expect.not.stringContaining(token)];
    expect(await diff(list, flags, site)).toEndWith(3, { stderr });
    expect(api.requests).toEqual([]);
    expect((await kubectl(list, 'config', 'view')).stderr).toBe('');
  }

  it.each(['{ name: prdo, context: { user: reader } }', '{ name: prdo }'])(
    'is named if it is the context %s',
    async (entry) => {
      const list = saveKubeconfigs(formatKubeconfig({ contexts: [prod, entry] }));
      await expectError(list, [`The context "prdo" in ${list} has no cluster`], ['--context=prdo']);
    },
  );

  it.each([NO_SERVER, '{ name: main }'])('is named if it is the cluster %s', async (entry) => {
    const list = saveKubeconfigs(formatKubeconfig({ clusters: [entry] }));
    await expectError(list, [`The cluster "main" in ${list} has no server`]);
  });

  it('is named if it is a cluster that no file defines', async () => {
    const list = saveKubeconfigs(formatKubeconfig({ clusters: [main.replace('main', 'mian')] }));
    await expectError(list, ['"prod"', '"main"', 'not defined']);
  });

  it('is named if it is a current context that no file defines', async () => {
    const list = saveKubeconfigs(formatKubeconfig({ contexts: [prod.replace('prod', 'prdo')] }));
    await expectError(list, ['"prod"', 'not defined']);
  });

  it('is not replaced by the complete cluster of a later file', async () => {
    const list = saveKubeconfigs(formatKubeconfig({ clusters: [NO_SERVER] }), formatKubeconfig());
    await expectError(list, [`The cluster "main" in ${list.split(path.delimiter)[0]} has no`]);
  });

  it.each([
    '10.1.10.151:8080',
    'localhost:8080',
    'api.invalid',
    'me:secret@a.invalid',
    'https://[',
  ])('is named if its server is %s', async (server) => {
    const texts = ['"main"', 'https://', expect.not.stringContaining('secret')];
    await expectError(saveKubeconfigs(withServer(server)), texts);
  });

  it("is not reached through plain HTTP if its server is the API server's host and port", async () => {
    await expectError(saveKubeconfigs(withServer(new URL(api.url).host)), ['"main"', 'https://']);
  });

  describe('if the site file requires the context live', () => {
    const SITE = 'kubernetes: { context: live }\n';
    const LIVE = '{ name: live, context: { user: reader } }';

    it('is not replaced by the only complete context', async () => {
      const list = saveKubeconfigs(formatKubeconfig({ contexts: [LIVE, prod] }));

      await expectError(list, ['The context "live"'], [], SITE);
      expect(listContextNames(loadKubeconfigFiles(list))).toEqual(['live', 'prod']);
    });

    it('does not exist in a file that has only prod, which is used', async () => {
      await expectToWork(saveKubeconfigs(formatKubeconfig()), SITE);
    });
  });

  it('is named if it is a user whose token-file is lost', async () => {
    const users = ['{ name: reader, user: { token-file: /missing } }'];
    await expectError(saveKubeconfigs(formatKubeconfig({ users })), ['"reader"', 'token-file']);
  });

  it.each([
    ['has no name', '{ user: { token: a } }', 'not defined'],
    ['has exec without a command', '{ name: reader, user: { exec: { args: [a] } } }', 'command'],
    ['has no key', '{ name: reader, user: { client-certificate-data: YQ== } }', 'client-key'],
  ])('is named if it is a user that %s', async (_, entry, text) => {
    await expectError(saveKubeconfigs(formatKubeconfig({ users: [entry] })), ['"reader"', text]);
  });

  it('is named if the only file is empty', async () => {
    const list = saveKubeconfigs('');
    await expectError(list, [`${list} has no context`, expect.not.stringContaining('--context')]);
  });

  it("is not blamed for the site file's server without a scheme", async () => {
    const list = saveKubeconfigs(formatKubeconfig());
    const site = `kubernetes: { kubeconfig: "${list}", server: "${new URL(api.url).host}" }\n`;

    expect(await diff(null, [], site)).toEndWith(3, { stderr: ['kubernetes.server', 'https://'] });
    expect(api.requests).toEqual([]);
  });

  it('needs no server if the site file has one', async () => {
    const list = saveKubeconfigs(formatKubeconfig({ clusters: [NO_SERVER] }));
    const site = `kubernetes: { kubeconfig: "${list}", server: "${api.url}" }\n`;

    await diff(null, [], site);
    expect(listRequestUsers()).toEqual(['reader']);
  });
});

it.each([
  ['names an undefined user', ['{ name: other, user: { token: a } }']],
  ['has a user without credentials', ['{ name: reader }']],
])('sends anonymous requests, as kubectl does, if the context %s', async (_, users) => {
  expect(await diff(saveKubeconfigs(formatKubeconfig({ users })))).toEndWith(1, {
    stderr: ['did not authenticate the user'],
  });
});

it('does not print a password in the server', async () => {
  const clusters = [main.replace('https://', 'https://me:server-secret@')];
  const users = ['{ name: reader, user: { token: wrong } }'];

  expect(await diff(saveKubeconfigs(formatKubeconfig({ clusters, users })))).toEndWith(1, {
    stderr: ['did not authenticate', expect.not.stringContaining('server-secret')],
  });
});

it('uses the first of two users with one name', async () => {
  const users = [reader, '{ name: reader, user: { token: second } }'];
  await expectToWork(saveKubeconfigs(formatKubeconfig({ users })));
});

it.each<[string, () => string]>([
  ['a tab in its indentation', () => `users:\n- name: a\n\tuser: { token: ${token} }\n`],
  ['an undefined alias', () => `users: [{ name: a, user: { token: *${token} } }]\n`],
  [
    'a field of the wrong type',
    () => formatKubeconfig({ users: [reader.replace('token:', 'as-groups: 5, token:')] }),
  ],
  ['only a token', () => `${token}\n`],
])('advises kubectl config view for a kubeconfig with %s', async (_, buildText) => {
  const list = saveKubeconfigs(buildText());

  const stderr = ['is not a valid kubeconfig', VIEW_ADVICE, expect.not.stringContaining(token)];
  expect(await diff(list)).toEndWith(3, { stderr });
  await expect(kubectl(list, 'config', 'view')).rejects.toThrow('error loading config file');
});

describe('a kubeconfig past a limit', () => {
  /** Returns ten mappings, each of which includes the previous one nine times. */
  function formatAliasChain(include: (alias: string, index: number) => string): string {
    const levels = Array.from({ length: 10 }, (_, level) => {
      const fields = Array.from({ length: 9 }, (_, index) => include(`*a${level}`, index));
      return `a${level + 1}: &a${level + 1} { ${fields.join(', ')} }`;
    });
    return ['a0: &a0 { a: a }', ...levels].join('\n');
  }

  it.each([
    ['400 KB of [', '['.repeat(400_000), 'more than'],
    ['deep nesting', `a: ${'['.repeat(100)}${']'.repeat(100)}`, 'more than 64 levels deep'],
    ['too many values', `a: [${'a,'.repeat(300_000)}]`, 'more than 200000 values'],
    ['a chain of aliases', formatAliasChain((alias, index) => `k${index}: ${alias}`), 'aliases'],
    ['a chain of merge keys', formatAliasChain((alias) => `<<: ${alias}`), 'aliases'],
  ])('is rejected with that limit if it has %s', async (_, text, limit) => {
    expect(await diff(saveKubeconfigs(text))).toEndWith(3, { stderr: [limit, NO_VIEW_ADVICE] });
  });

  it('may have thousands of contexts', async () => {
    const others = Array.from({ length: 3000 }, (_, index) => prod.replace('prod', `c${index}`));
    await expectToWork(saveKubeconfigs(formatKubeconfig({ contexts: [...others, prod] })));
  });
});
