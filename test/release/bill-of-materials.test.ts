import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { LOCKED_PACKAGES, listBundledPackages } from '../support/dependencies.ts';

interface Component {
  readonly group?: string;
  readonly name: string;
  readonly version: string;
  readonly purl?: string;
  readonly hashes?: readonly { content: string }[];
  readonly licenses?: readonly unknown[];
}

const fullName = ({ group, name }: Component) => (group ? `${group}/${name}` : name);

/** npm's package with Bun's program for this machine. */
const BUN = `@oven/bun-linux-${process.arch === 'arm64' ? 'aarch64' : 'x64'}`;

it('the bill of materials lists exactly the bundled packages and Bun', () => {
  const bom = JSON.parse(readFileSync('dist/flannel-bigip.cdx.json', 'utf8')) as {
    bomFormat: string;
    metadata: { component: { name: string; version: string; 'bom-ref': string } };
    components: Component[];
    dependencies: { ref: string; dependsOn?: string[] }[];
  };
  const { name, version } = manifest;
  const main = bom.metadata.component;
  const runtime = bom.components.find((component) => component.name === 'bun');
  const { integrity = '' } = LOCKED_PACKAGES['node_modules/bun'] ?? {};

  expect(bom.bomFormat).toBe('CycloneDX');
  expect(main).toMatchObject({ name, version });
  expect([...new Set(bom.components.map(fullName))].sort()).toEqual(
    [...listBundledPackages(), 'bun', BUN, 'JavaScriptCore'].sort(),
  );
  expect(bom.components.filter(({ licenses }) => !licenses?.length)).toEqual([]);
  expect(runtime?.purl).toBe(`pkg:npm/bun@${LOCKED_PACKAGES['node_modules/bun']?.version}`);
  expect(runtime?.hashes?.map(({ content }) => Buffer.from(content, 'hex'))).toEqual([
    Buffer.from(integrity.replace('sha512-', ''), 'base64'),
  ]);
  expect(bom.dependencies.find(({ ref }) => ref === main['bom-ref'])?.dependsOn).toContain(
    `bun@${runtime?.version}`,
  );
});
