// Checks that the tag can be published, writes the release notes and the packaged chart to FOLDER, and prints the outputs of the
// workflow's step as NAME=VALUE lines. It publishes nothing. Requires Helm.
// Usage: node scripts/release/prepare-publication.mjs FOLDER
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { parseDocument } from 'yaml';
import packageJson from '../../package.json' with { type: 'json' };
import { root } from '../lib/root.mjs';
import { runProgram } from '../lib/run-program.mjs';
import { readPublicationOrExit } from './publication.mjs';

const CHART_FOLDER = 'deploy/helm/';

const outputFolder = path.resolve(process.argv[2]);
const { version, image, chartRepository, changes, sourceUrl } = readPublicationOrExit();

/** Makes relative links absolute, for a text that is read outside the repository. */
const resolveLinks = (markdown, fileInRepository) =>
  markdown.replace(
    /\]\((?![a-z]+:)([^)]+)\)/g,
    (_, link) => `](${new URL(link, `${sourceUrl}${fileInRepository}`)})`,
  );

const renderReleaseNotes = () => `${resolveLinks(changes, 'CHANGELOG.md')}

### Image and chart

- Image for amd64 and arm64: \`${image}:${version}\`
- Helm chart: \`oci://${chartRepository}/${packageJson.name}\`, with \`--version ${version}\`
`;

/** The tag and the digest stay empty, so that a user who mirrors the image has to override only the repository. */
function withDefaultImage(valuesText) {
  const values = parseDocument(valuesText);
  values.setIn(['image', 'repository'], image);
  // The comment above the repository says that the value is required.
  values.get('image').commentBefore = undefined;
  return values.toString();
}

const editFile = (file, edit) => writeFileSync(file, edit(readFileSync(file, 'utf8')));

/** Packages a copy of the chart that pulls the published image by default. */
async function packageChart(workFolder) {
  // The folder is not copied whole, because a checkout may contain a user's credentials.
  const patterns = packageJson.files.filter((pattern) => pattern.startsWith(CHART_FOLDER));
  for (const file of globSync(patterns, { cwd: root })) {
    cpSync(path.join(root, file), path.join(workFolder, file));
  }

  const chartCopy = path.join(workFolder, CHART_FOLDER);
  editFile(path.join(chartCopy, 'values.yaml'), withDefaultImage);
  editFile(path.join(chartCopy, 'README.md'), (text) =>
    resolveLinks(text, `${CHART_FOLDER}README.md`),
  );
  await runProgram('helm', ['package', chartCopy, '--destination', outputFolder]);
}

mkdirSync(outputFolder, { recursive: true });
writeFileSync(path.join(outputFolder, 'notes.md'), renderReleaseNotes());
const workFolder = mkdtempSync(path.join(tmpdir(), `${packageJson.name}-chart-`));
try {
  await packageChart(workFolder);
} finally {
  rmSync(workFolder, { recursive: true, force: true });
}
console.log(`version=${version}\nimage=${image}\nchart-repository=${chartRepository}`);
console.log(`npm-package=${packageJson.name}@${version}`);
