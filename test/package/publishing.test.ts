// The publish workflow cannot run outside GitHub. These tests run its script steps as the workflow spells them.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import packageJson from '../../package.json' with { type: 'json' };
import { runCli, temporaryFolder } from '../support/cli/process.ts';
import { runHelm } from '../support/kubernetes/helm.ts';
import { listTrackedFiles } from '../support/repository-files.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';

interface Job {
  readonly needs?: string | string[];
  readonly permissions?: Record<string, string>;
  readonly outputs?: Record<string, string>;
  readonly steps?: readonly { id?: string; run?: string; env?: Record<string, string> }[];
}

const { jobs } = parse(readFileSync('.github/workflows/publish.yml', 'utf8')) as {
  jobs: Record<string, Job>;
};
const findStep = (job: string, stepId: string) => jobs[job]?.steps?.find(({ id }) => id === stepId);
const findCommand = (job: string, stepId: string) => findStep(job, stepId)?.run ?? 'false';

const REPOSITORY_URL = 'https://git.example.com/Net-Ops/Flannel-BIGIP';
const IMAGE = 'registry.example.com/net-ops/flannel-bigip';
const CHART_FILE = 'publication/flannel-bigip-2.3.4.tgz';
const CHANGELOG = `# Changelog

## [2.3.4] - 2027-01-02

See [the guide](docs/guides/watch.md#helm) and [flannel](https://flannel.example.com/).

## [2.3.3] - 2027-01-01

An older change.
`;

interface Differences {
  readonly manifest?: object;
  readonly chart?: object;
  readonly changelog?: string;
  readonly env?: Record<string, string>;
}

/** Creates a checkout that is ready to be published as v2.3.4, except for the given differences. */
function createCheckout({ manifest, chart, changelog = CHANGELOG }: Differences): string {
  const repository = { type: 'git', url: `git+${REPOSITORY_URL}.git` };
  const checkout = temporaryFolder({
    'package.json': JSON.stringify({ ...packageJson, version: '2.3.4', repository, ...manifest }),
    'CHANGELOG.md': changelog,
  });
  for (const folder of ['scripts/lib', 'scripts/release', 'deploy/helm']) {
    cpSync(folder, path.join(checkout, folder), { recursive: true });
  }
  symlinkSync(path.resolve('node_modules'), path.join(checkout, 'node_modules'));
  writeFileSync(path.join(checkout, 'deploy/helm/kubeconfig'), 'a stray file');

  const chartFile = path.join(checkout, 'deploy/helm/Chart.yaml');
  const versions = { version: '2.3.4', appVersion: '2.3.4', ...chart };
  writeFileSync(chartFile, stringify({ ...parse(readFileSync(chartFile, 'utf8')), ...versions }));
  return checkout;
}

/** Runs a step's command, and returns its result and the outputs that it set. */
async function runStep(checkout: string, command: string, env: Record<string, string> = {}) {
  const outputFile = path.join(temporaryFolder({ outputs: '' }), 'outputs');
  const result = await runCli(['-e', '-c', command], {
    command: ['bash'],
    cwd: checkout,
    env: {
      HOME: checkout,
      RUNNER_TEMP: checkout,
      GITHUB_OUTPUT: outputFile,
      GITHUB_REF_NAME: 'v2.3.4',
      GITHUB_REPOSITORY: 'Net-Ops/Flannel-BIGIP',
      GITHUB_SERVER_URL: 'https://git.example.com',
      IMAGE_REGISTRY: 'registry.example.com',
      NPM_REGISTRY: 'https://npm.example.com/',
      REGISTRY_USERNAME: 'publisher',
      ...env,
    },
  });
  const lines = readFileSync(outputFile, 'utf8').split('\n').filter(Boolean);
  return { result, outputs: Object.fromEntries(lines.map((line) => line.split('='))) };
}

const computeDigest = (content: Buffer) =>
  `sha256:${createHash('sha256').update(content).digest('hex')}`;

/** Starts an OCI registry that stores each upload under its path, or that denies every request. */
async function startRegistry({ isDenying }: { isDenying: boolean }) {
  const uploads = new Map<string, Buffer>();
  const server = createServer(async (request, response) => {
    const { method, url = '' } = request;
    const body = await buffer(request);
    if (isDenying) return response.writeHead(403).end();
    if (method === 'POST') return response.writeHead(202, { Location: `${url}1` }).end();
    if (method === 'PUT') uploads.set(url, body);

    const content = uploads.get(url);
    if (content === undefined) return response.writeHead(404).end();
    const headers = {
      'Content-Type': 'application/vnd.oci.image.manifest.v1+json',
      'Content-Length': content.length,
      'Docker-Content-Digest': computeDigest(content),
    };
    return response.writeHead(method === 'PUT' ? 201 : 200, headers).end(content);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { host: `127.0.0.1:${(server.address() as AddressInfo).port}`, uploads };
}

describe('a tag that matches the checkout', requirePrograms('helm'), () => {
  const checkout = createCheckout({});
  const chartFile = path.join(checkout, CHART_FILE);
  let outputs: Record<string, string>;
  beforeAll(async () => {
    const step = await runStep(checkout, findCommand('build', 'prepare'));
    expect(step.result).toEndWith(0);
    outputs = step.outputs;
  });

  it('names the image and the chart after the repository, in lower case', () => {
    expect(outputs).toEqual({
      version: '2.3.4',
      image: IMAGE,
      'chart-repository': `${IMAGE}/charts`,
      'npm-package': 'flannel-bigip@2.3.4',
    });
    expect(Object.keys(jobs['build']?.outputs ?? {})).toEqual(Object.keys(outputs));
  });

  it("has only its own section of the changelog as notes, with links to the tag's files", () => {
    const notes = readFileSync(path.join(checkout, 'publication/notes.md'), 'utf8');

    expect(notes).toContain(
      `See [the guide](${REPOSITORY_URL}/blob/v2.3.4/docs/guides/watch.md#helm) and [flannel](https://flannel.example.com/).`,
    );
    expect(notes).toContain(`oci://${IMAGE}/charts/flannel-bigip`);
    expect(notes).not.toContain('An older change');
  });

  it.each([
    ['the published image by default', {}, `${IMAGE}:2.3.4`],
    ['a mirror', { repository: 'mirror.example.com/copy' }, 'mirror.example.com/copy:2.3.4'],
  ])('has a chart that pulls %s', async (_, image, expected) => {
    const result = await runHelm(['template', 'flannel-bigip', chartFile], { image });

    expect(result).toEndWith(0);
    expect(new Set(result.stdout.match(/(?<=^ +image: ").+(?=")/gm))).toEqual(new Set([expected]));
  });

  it('has a chart with every tracked file, and no stray file', () => {
    const listing = execFileSync('tar', ['--list', '--file', chartFile], { encoding: 'utf8' });
    const expected = listTrackedFiles('deploy/helm').map((file) =>
      file.replace('deploy/helm', 'flannel-bigip'),
    );

    expect(listing.trim().split('\n').sort()).toEqual(expected.sort());
  });

  const pushChart = (host: string) =>
    runStep(checkout, `${findCommand('chart', 'push')} --plain-http`, {
      CHART_REPOSITORY: `${host}/net-ops/charts`,
    });

  it('attests the digest of the chart that the registry has received', async () => {
    const { host, uploads } = await startRegistry({ isDenying: false });

    const step = await pushChart(host);

    expect(step.result).toEndWith(0);
    const manifest = uploads.get('/v2/net-ops/charts/flannel-bigip/manifests/2.3.4');
    expect(step.outputs).toEqual({ digest: manifest && computeDigest(manifest) });
  });

  it("fails with Helm's error if the registry denies the push", async () => {
    const { host } = await startRegistry({ isDenying: true });

    const step = await pushChart(host);

    expect(step.result).toEndWith(1);
    expect(step.result.stderr).toContain('403');
    expect(step.outputs).toEqual({});
  });
});

it.each<[string, Differences, string]>([
  ['another package version', { manifest: { version: '2.3.3' } }, 'package.json is 2.3.3.'],
  ['another chart version', { chart: { version: '2.3.3' } }, 'but version in deploy/helm/'],
  ['another appVersion', { chart: { appVersion: '2.3.3' } }, 'but appVersion in deploy/helm/'],
  ['unreleased changes', { changelog: `## Unreleased\n${CHANGELOG}` }, 'but it is "Unreleased".'],
  ['an older changelog', { changelog: '## [2.3.3] - 2027-01-01\n' }, 'must be "[2.3.4] - '],
  ['a prerelease', { env: { GITHUB_REF_NAME: 'v2.3.4-rc.1' } }, 'must have the form v1.2.3'],
  ['no repository', { manifest: { repository: undefined } }, `url=git+${REPOSITORY_URL}.git`],
  ['a fork', { env: { GITHUB_REPOSITORY: 'other/fork' } }, 'does not name this repository'],
  ['no registry', { env: { IMAGE_REGISTRY: '' } }, 'Set the repository variable IMAGE_REGISTRY'],
  ['a URL as the registry', { env: { IMAGE_REGISTRY: 'https://example.com' } }, 'without a scheme'],
  ['no account', { env: { REGISTRY_USERNAME: '' } }, 'repository variable REGISTRY_USERNAME'],
  ['no npm registry', { env: { NPM_REGISTRY: '' } }, 'Set the repository variable NPM_REGISTRY'],
  ['a host as the npm registry', { env: { NPM_REGISTRY: 'example.com' } }, 'with https://'],
  ['an invalid image name', { env: { GITHUB_REPOSITORY: 'a/b-' } }, 'a/b- is not a valid name'],
  ['no tag', { env: { GITHUB_REF_NAME: '' } }, 'GITHUB_REF_NAME is not set.'],
])('nothing is prepared for publishing with %s', async (_, differences, message) => {
  const checkout = createCheckout(differences);

  const step = await runStep(checkout, findCommand('build', 'prepare'), differences.env);

  expect(step.result).toEndWith(1);
  expect(step.result.stderr).toContain(message);
  expect(step.outputs).toEqual({});
  expect(existsSync(path.join(checkout, 'publication'))).toBe(false);
});

it("GitHub's registry needs no account", requirePrograms('helm'), async () => {
  const env = { IMAGE_REGISTRY: 'ghcr.io', REGISTRY_USERNAME: '' };

  const step = await runStep(createCheckout({}), findCommand('build', 'prepare'), env);

  expect(step.result).toEndWith(0);
});

it('the first job checks every variable of the workflow, and gets no secret', () => {
  const usedVariables = new Set(JSON.stringify(jobs).match(/(?<=\bvars\.)\w+/g));

  expect(new Set(Object.keys(findStep('build', 'prepare')?.env ?? {}))).toEqual(usedVariables);
  expect(JSON.stringify(jobs['build'])).not.toContain('secrets.');
});

/** Runs the step that publishes version 2.3.4 with the real npm, against a registry that has the given versions. */
async function publishToNpm(existingVersions: readonly string[]) {
  const name = 'flannel-bigip';
  const versions = Object.fromEntries(
    existingVersions.map((version) => [version, { name, version }]),
  );
  const server = createServer((_, response) => {
    if (existingVersions.length === 0) return response.writeHead(404).end('{}');
    const tags = { latest: existingVersions.at(-1) };
    return response.end(JSON.stringify({ name, versions, 'dist-tags': tags }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());

  // Provenance needs GitHub's runner, so `npm publish` is only printed.
  const printPublish =
    'npm() { if [ "$1" = publish ]; then echo "npm $*"; else command npm "$@"; fi; }';
  const step = await runStep(
    temporaryFolder(),
    `${printPublish}\n${findCommand('npm', 'publish')}`,
    {
      NPM_PACKAGE: `${name}@2.3.4`,
      npm_config_registry: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      npm_config_update_notifier: 'false',
    },
  );
  return step.result;
}

it.each([
  ['publishes a package that npm does not know', [], /^npm publish .*\n$/],
  ['publishes a new version', ['2.3.3'], /^npm publish .*\n$/],
  [
    'skips a version that npm has',
    ['2.3.4', '2.3.5'],
    /^::notice::Skipped flannel-bigip@2.3.4.*\n$/,
  ],
])('the npm job %s', async (_, existingVersions, expectedOutput) => {
  const result = await publishToNpm(existingVersions);

  expect(result).toEndWith(0);
  expect(result.stdout).toMatch(expectedOutput);
});

const listPrerequisites = (job: string): string[] =>
  [jobs[job]?.needs ?? []].flat().flatMap((needed) => [needed, ...listPrerequisites(needed)]);
const publishingJobs = Object.entries(jobs).filter(([, { permissions = {} }]) =>
  Object.values(permissions).includes('write'),
);

it.each(publishingJobs)(
  'the job %s, which may publish, waits for the checks and installs no dependencies',
  (name, { steps = [] }) => {
    expect(listPrerequisites(name)).toEqual(expect.arrayContaining(['build', 'tests']));
    expect(steps.filter(({ run = '' }) => /\bnpx\b|\bnpm (?!publish|view)/.test(run))).toEqual([]);
  },
);
