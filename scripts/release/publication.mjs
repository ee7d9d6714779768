// Derives what the publish workflow publishes, and under which names, from the workflow's environment and the checkout.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { parse as parseYaml } from 'yaml';
import packageJson from '../../package.json' with { type: 'json' };
import { root } from '../lib/root.mjs';

const REGISTRY_HOST = /^[a-z\d.-]+(?::\d+)?$/;
const REGISTRY_URL = /^https:\/\/\S+$/;
/** The only registry that accepts the job's own token. */
const GITHUB_REGISTRY = 'ghcr.io';
/** One component of an image's path, as the OCI distribution specification defines it. */
const IMAGE_PATH_COMPONENT = /^[a-z\d]+(?:(?:\.|__?|-+)[a-z\d]+)*$/;
const WORKFLOW_VARIABLES = ['GITHUB_REF_NAME', 'GITHUB_REPOSITORY', 'GITHUB_SERVER_URL'];

const readText = (file) => readFileSync(path.join(root, file), 'utf8');

/** Returns the heading of the changelog's first section, the version in that heading, and the section's text. */
function readNewestChangelogSection() {
  const [, section = ''] = readText('CHANGELOG.md').split(/^## /m);
  const [heading, ...lines] = section.split('\n');
  const version = /^\[(.+)\] - \d{4}-\d\d-\d\d$/.exec(heading)?.[1];
  return { heading, version, text: lines.join('\n').trim() };
}

function findVersionProblems(tag) {
  const version = /^v(\d+\.\d+\.\d+)$/.exec(tag)?.[1];
  if (version === undefined) return [`The tag must have the form v1.2.3, but it is ${tag}.`];

  const chart = parseYaml(readText('deploy/helm/Chart.yaml'));
  const declaredVersions = {
    'version in package.json': packageJson.version,
    'version in deploy/helm/Chart.yaml': chart.version,
    'appVersion in deploy/helm/Chart.yaml': chart.appVersion,
  };
  const problems = Object.entries(declaredVersions)
    .filter(([, declared]) => declared !== version)
    .map(([field, declared]) => `The tag is ${tag}, but ${field} is ${declared}.`);

  const changelog = readNewestChangelogSection();
  if (changelog.version !== version) {
    problems.push(
      `The first section of CHANGELOG.md must be "[${version}] - YYYY-MM-DD", but it is "${changelog.heading}".`,
    );
  }
  return problems;
}

/** npm rejects a package whose `repository` differs from its provenance. By then, the image would be published already. */
function findRepositoryProblems(repositoryUrl) {
  const expectedUrl = `git+${repositoryUrl}.git`;
  if (packageJson.repository?.url === expectedUrl) return [];
  return [
    `package.json does not name this repository, which npm requires for provenance. Run this command, and commit the change:\n  npm pkg set repository.type=git repository.url=${expectedUrl}`,
  ];
}

function findImageNameProblems(registry, imagePath) {
  const problems = [];
  if (!REGISTRY_HOST.test(registry)) {
    problems.push(
      `Set the repository variable IMAGE_REGISTRY to the registry's host name, without a scheme or path. It is "${registry}".`,
    );
  }
  if (!imagePath.split('/').every((component) => IMAGE_PATH_COMPONENT.test(component))) {
    problems.push(`${imagePath} is not a valid name for an image. Rename the repository.`);
  }
  return problems;
}

/** Checks the variables that only later jobs use. Secrets are not checked, because this job runs the code of npm dependencies. */
function findVariableProblems(registry, { NPM_REGISTRY = '', REGISTRY_USERNAME }) {
  const problems = [];
  if (!REGISTRY_URL.test(NPM_REGISTRY)) {
    problems.push(
      `Set the repository variable NPM_REGISTRY to the URL of npm's public registry, starting with https://. It is "${NPM_REGISTRY}".`,
    );
  }
  const needsAccount = REGISTRY_HOST.test(registry) && registry !== GITHUB_REGISTRY;
  if (needsAccount && !REGISTRY_USERNAME) {
    problems.push(
      `Set the repository variable REGISTRY_USERNAME to the account that pushes to ${registry}.`,
    );
  }
  return problems;
}

function exitIfAny(problems) {
  if (problems.length === 0) return;
  for (const problem of problems) console.error(`error: ${problem}`);
  process.exit(1);
}

/** Returns the version, names and notes of the release. If the tag cannot be published, prints every reason and exits with status 1. */
export function readPublicationOrExit() {
  const { env } = process;
  const unsetVariables = WORKFLOW_VARIABLES.filter((name) => !env[name]);
  exitIfAny(unsetVariables.map((name) => `${name} is not set. GitHub Actions sets it.`));

  const tag = env.GITHUB_REF_NAME;
  const repositoryUrl = `${env.GITHUB_SERVER_URL}/${env.GITHUB_REPOSITORY}`;
  const registry = (env.IMAGE_REGISTRY ?? '').toLowerCase();
  const imagePath = env.GITHUB_REPOSITORY.toLowerCase();
  exitIfAny([
    ...findVersionProblems(tag),
    ...findRepositoryProblems(repositoryUrl),
    ...findImageNameProblems(registry, imagePath),
    ...findVariableProblems(registry, env),
  ]);

  const image = `${registry}/${imagePath}`;
  return {
    version: packageJson.version,
    image,
    chartRepository: `${image}/charts`,
    changes: readNewestChangelogSection().text,
    sourceUrl: `${repositoryUrl}/blob/${tag}/`,
  };
}
