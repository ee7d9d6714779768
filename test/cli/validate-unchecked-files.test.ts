import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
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

describe('validate -r with a valid config and a template', () => {
  const readCase = (name: string) => readFileSync(`test/data/cases/templates/${name}`, 'utf8');
  const CONFIG = { 'net-conf.json': readCase('net-conf.json') };
  const UNIT = { 'flanneld.conf.j2': readCase('flanneld.conf.j2') };
  const OTHER_TEMPLATES = {
    'flanneld.service.j2': '[Service]\nExecStart=/usr/bin/flanneld --iface={{ interface }}\n',
    'nginx.conf.j2': 'server { listen {{ port }}; }\n',
    'motd.j2': 'Host: {{ inventory_hostname }}\nNetwork: {{ ansible_default_ipv4.network }}\n',
    'patroni.sh.j2': `etcdctl put /service/db/config '{"ttl": {{ ttl }}}'\n`,
    '_helpers.tpl': '{{- define "cidr" -}}{{ .Values.podCidr }}{{- end -}}\n',
  };
  const NOTE = 'flanneld.conf.j2:1: not checked: This template may contain flannel settings';
  const FLAGS = ['--strict', '--bigip-subnet', '10.52.200.0/24'];
  const validate = (templates: Record<string, string>, ...args: string[]) =>
    runCliFast(['validate', '-r', '.', ...args, ...FLAGS], {
      cwd: temporaryFolder({ ...CONFIG, ...templates }),
    });

  describe.each([
    ['text', [NOTE, 'all valid, 0 warnings. Not checked: flanneld.conf.j2:1.']],
    [
      'json',
      ['"file": "flanneld.conf.j2"', '"reason": "This template may contain flannel settings'],
    ],
    ['github', [`::notice::${NOTE}`]],
    ['sarif', ['"level": "note"', NOTE]],
    ['junit', [`<testcase name="${NOTE}`, '<skipped/>']],
  ])('as %s', (format, stdout) => {
    it('lists the template as not checked, and passes', async () => {
      expect(await validate(UNIT, '-o', format)).toEndWith(0, { stdout });
    });

    it('does not mention templates without a flannel config', async () => {
      const { stdout, stderr } = await validate({}, '-o', format);
      expect(await validate(OTHER_TEMPLATES, '-o', format)).toEndWith(0, { stdout, stderr });
    });
  });

  it.each([
    ['net.tpl', TEMPLATE],
    ['net.json.j2', '{"Network": {{ cidr | to_json }}{% if v6 %}, "EnableIPv6": true{% endif %}}'],
    ['dual.json.j2', '{ {% if v6 %}"EnableIPv6": true,{% endif %} "Network": "{{ cidr }}" }'],
    ['lower-case.j2', '{"network":"{{ cidr }}","backend":{"type":"vxlan"}}'],
    ['net-conf.json.j2', '{{ settings | to_nice_json }}'],
    ['setup.sh.tpl', 'etcdctl put /coreos.com/network/config "$(cat /etc/flannel.json)"\n'],
    ['values.yaml.j2', 'podCidr: {{ cidr }}\nflannel:\n  backend: vxlan\n'],
    ['site.yaml.j2', 'apiVersion: flannel-bigip/v1\n{% include "bigips.j2" %}\n'],
  ])('lists %s', async (name, text) => {
    expect(await validate({ [name]: text })).toEndWith(0, { stdout: [`${name}:1: not checked`] });
  });

  it('checks the template instead if it is also passed by name', async () => {
    const result = await validate(UNIT, './flanneld.conf.j2');
    expect(result).toEndWith(3, { stdout: ['range-includes-bigip'] });
    expect(result.stdout).not.toMatch(/not checked/i);
  });
});
