import { expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';

const TEMPLATE = '{"Network": "{{ pod_cidr }}", "Backend": {"Type": "vxlan"}}\n';
const GUIDE =
  '# Setup\n\n```json\n{"Network": "10.244.0.0/16", "Backend": {"Type": "vxlan"}}\n```\n';
const UNRELATED = { 'package.json': '{}' };

it.each<[string, Record<string, string>, string]>([
  ['a templated config', { 'net-conf.json': TEMPLATE }, 'only in templates (net-conf.json)'],
  ['a Jinja template', { 'net.json.j2': TEMPLATE }, 'only in templates (net.json.j2)'],
  ['Markdown', { 'setup.md': GUIDE }, 'only in Markdown (setup.md)'],
  [
    'both, among other files',
    { 'setup.md': GUIDE, 'net.tpl': TEMPLATE, ...UNRELATED },
    'only in templates (net.tpl) and Markdown (setup.md)',
  ],
  ['unrelated Markdown', { 'README.md': '# Shop\n', ...UNRELATED }, 'Check the directory path.'],
])('validate -r explains a folder with %s', async (_, files, explanation) => {
  const result = await runCliFast(['validate', '-r', '.'], { cwd: temporaryFolder(files) });
  expect(result).toEndWith(3, { stdout: [explanation] });
});

it('validate checks a Markdown file that is passed by name', async () => {
  const cwd = temporaryFolder({ 'setup.md': GUIDE.replace('/16', '/33') });
  expect(await runCliFast(['validate', 'setup.md'], { cwd })).toEndWith(3, {
    stdout: ['flannel-rejects'],
  });
});
