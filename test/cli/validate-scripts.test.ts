// What `validate` reports for a script or Terraform file whose config is not literal text.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { runCli, temporaryFolder } from '../support/cli/process.ts';
import { LEASE_VALUE } from '../support/sites.ts';

const GOOD = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
const BAD = GOOD.replace('0.0/16', '0.1/16');
const PUT = 'etcdctl put /coreos.com/network/config';
const NOTHING_CHECKED = 'Nothing in this file could be checked';

const readSample = (name: string) => readFileSync(`test/data/scripts/${name}`, 'utf8');
const validate = (files: Record<string, string>, ...args: string[]) =>
  runCliFast(['validate', ...(args.length > 0 ? args : Object.keys(files))], {
    cwd: temporaryFolder(files),
  });

it.each([
  ['working/comment-old.sh', 0, /all valid(?!.*Not checked)/],
  ['working/heredoc-var.sh', 0, /all valid(?!.*Not checked)/],
  ['working/default-value.sh', 3, NOTHING_CHECKED],
  ['working/printf-pipe.sh', 3, NOTHING_CHECKED],
  ['working/sed-template.sh', 3, NOTHING_CHECKED],
  ['working/sourced-in-function.sh', 3, NOTHING_CHECKED],
  ['broken/cat-subst-unquoted.sh', 0, 'cat-subst-unquoted.sh:5: not checked'],
  ['broken/typographic-quotes.sh', 3, 'typographic quotes'],
  ['broken/whole-var-single-quoted.sh', 3, 'a variable in single quotes'],
  ['other/config-map.tf', 0, /all valid(?!.*Not checked)/],
  ['other/helm-values.sh', 3, 'Helm builds the network config'],
])('%s exits with %i', async (name, status, text) => {
  const result = await runCliFast(['validate', '--strict', `test/data/scripts/${name}`], {
    cwd: process.cwd(),
  });
  expect(result).toEndWith(status, { stdout: [text] });
  expect(result.stdout).not.toContain('helm template');
});

describe('an error is reported if it is certain', () => {
  it.each([
    [
      'a space after a backslash',
      'a.sh',
      `${PUT} \\ \n  '${GOOD}'\n`,
      '1:40: error: flannel cannot parse this JSON. A space follows',
    ],
    [
      'a variable in typographic quotes',
      'a.sh',
      `C='${GOOD}'\n${PUT} “$C”\n`,
      'typographic quotes',
    ],
    [
      'a file',
      'a.sh',
      `sed -i s/a/b/ /etc/hosts\ncat > net-conf.json <<EOF\n${BAD}\nEOF\n`,
      '[host-bits]',
    ],
    [
      'a file with a variable',
      'a.sh',
      `NET=10.244.0.1/16\ncat > f <<EOF\n${GOOD.replace('10.244.0.0/16', '$NET')}\nEOF\n`,
      'a.sh:3:12: error',
    ],
    [
      'kubectl',
      'a.sh',
      `cat <<EOF | kubectl apply -f -\ndata:\n  net-conf.json: |\n    ${BAD}\nEOF\n`,
      '[host-bits]',
    ],
    [
      'a literal for kubectl',
      'a.sh',
      `kubectl create configmap c --from-literal=net-conf.json='${BAD}'\n`,
      '[host-bits]',
    ],
    [
      'a variable that only a function reads',
      'a.sh',
      `C='${BAD}'\nput() { ${PUT} "$C"; }\nput\n`,
      '[host-bits]',
    ],
    [
      'a variable in a comparison',
      'a.sh',
      `N=1\n((N > 0))\n${PUT} '${BAD.replace('1/16', "'$N'/16")}'\n`,
      '[host-bits]',
    ],
    ['a number sign in a string', 'a.sh', `echo "step # 1" && ${PUT} '${BAD}'\n`, '[host-bits]'],
    [
      'a manifest that mentions awk',
      'a.sh',
      `kubectl apply -f - <<'EOF'\n# see \`man\`\nargs: [awk x]\nconf: '${BAD}'\nEOF\n`,
      '[host-bits]',
    ],
    [
      'another edit in the same function',
      'a.sh',
      `main() {\necho '${BAD}' > n.json\nsed -i s/a/b/ hosts\n}\nmain\n`,
      '[host-bits]',
    ],
    [
      'a log message',
      'a.sh',
      `log() { printf '[%s]\\n' "$1"; }\necho '${BAD}' > n.json\nlog "wrote n.json"\n`,
      '[host-bits]',
    ],
    [
      'read and an unrelated tr',
      'a.sh',
      `read -r -d '' C <<EOF\n${BAD}\nEOF\nX=$(tr -d x < f)\n`,
      '[host-bits]',
    ],
    ['an edited file name', 'a.sh', `cat > "\${DIR%/}/n.json" <<EOF\n${BAD}\nEOF\n`, '[host-bits]'],
    [
      'a prefix that does not name flannel',
      'a.sh',
      `etcdctl put /k8s/config <<EOF\n${BAD}\nEOF\n`,
      '[host-bits]',
    ],
    ['jq as a check', 'a.sh', `echo '${BAD}' > n.json\njq . n.json > /dev/null\n`, '[host-bits]'],
    ['a script with an archive', 'a.sh', `${PUT} "${GOOD}"\nexit\n)(\n`, 'not in double quotes'],
    [
      'a Terraform string',
      'a.tf',
      readSample('other/config-map.tf').replace('0.0/16', '0.1/16'),
      '7:42: error',
    ],
  ])('with %s', async (_, name, text, message) => {
    expect(await validate({ [name]: text })).toEndWith(3, { stdout: [message] });
  });
});

describe('a script that is valid as written still passes with --strict', () => {
  it.each([
    [
      'a function that sources a file',
      `load() { . ./env; }\nC='${GOOD}'\nload\n${PUT} "$C"\n`,
      'a.sh:2: not checked',
    ],
    [
      "another program's key",
      `C='{"a":1}'\n${PUT} '${GOOD}'\netcdctl put /shop/config '$C'\n`,
      'all valid',
    ],
    [
      "another program's key in a here-document",
      `${PUT} '${GOOD}'\netcdctl put /shop/config <<EOF\n{"Listen": ":80", "BackendURL": "db"}\nEOF\n`,
      'all valid',
    ],
    [
      'a unit with escapes in a here-document',
      `${PUT} '${GOOD}'\ncat >> flanneld.service <<EOF\nExecStartPre=${PUT} '${GOOD.replaceAll('"', '\\"')}'\nExecStart=flanneld \\$OPTIONS\nEOF\n`,
      'all valid',
    ],
    [
      'a usage text',
      `cat <<EOF\nUsage: \\$0\n${PUT} {Network: CIDR, Backend: vxlan}\nEOF\n${PUT} '${GOOD}'\n`,
      'all valid',
    ],
    [
      'a warning about an uncertain value',
      `load() { . ./env; }\nC='${GOOD.replace('Type', 'type')}'\nload\n${PUT} "$C"\n`,
      'a.sh:2: not checked',
    ],
    [
      'variables that are exported from a file',
      `${PUT} '${GOOD}'\nNET=none\nexport $(xargs < .env)\ncat > f <<EOF\n${GOOD.replace('10.244.0.0/16', '$NET')}\nEOF\n`,
      'not checked',
    ],
    [
      "a template for Terraform's templatefile",
      `${PUT} '${GOOD}'\nconfig='\${config}'\n${PUT} '\${config}'\n`,
      'a.sh:3: not checked',
    ],
    [
      'an export of unknown names',
      `C='${GOOD}'\nexport $(xargs < .env)\n${PUT} "$C"\n`,
      'a.sh:1: not checked',
    ],
    [
      'a template that is edited in a process substitution',
      `C='${GOOD.replace('10.244.0.0/16', 'NET')}'\ncat > >(echo "\${C/NET/$1}" | ${PUT})\n${PUT} '${GOOD}'\n`,
      'a.sh:1: not checked',
    ],
    ['nothing but a comment', `# ${PUT} '${GOOD}'\n`, 'a.sh:1: not checked'],
    ['jq', `echo '${GOOD}' | jq -c . | ${PUT}\n`, 'a.sh:1: not checked'],
    [
      'an archive',
      `${PUT} '${GOOD}'\nexit\n)(\n`,
      'a.sh:3: not checked: The script cannot be parsed',
    ],
    ['an example in a comment', `# ${PUT} '${GOOD}'\n${PUT} "$1"\n`, 'a.sh:2: not checked'],
    [
      'a comment with a warning',
      `# ${PUT} '${GOOD.replace('Backend', 'backend')}'\n${PUT} '${GOOD}'\n`,
      '0 warnings',
    ],
    [
      'a variable for ssh in single quotes',
      `export C='${GOOD}'\nssh etcd-1 ${PUT} '$C'\n`,
      'all valid',
    ],
    ['a variable for an unknown wrapper', `export C='${GOOD}'\nremote ${PUT} '$C'\n`, 'all valid'],
    ['a space after a backslash in another command', `echo a \\ \n${PUT} '${GOOD}'\n`, 'all valid'],
  ])('with %s', async (_, text, message) => {
    expect(await validate({ 'a.sh': text }, '--strict', 'a.sh')).toEndWith(0, {
      stdout: [message],
    });
  });

  it.each([
    ['a.service', `[Service]\nEnvironment=C='${GOOD}'\nExecStartPre=${PUT} '\${C}'\n`],
    ['a.sh.tpl', `#!/bin/sh\nC='${GOOD}'\n${PUT} '\${C}'\n`],
    ['Dockerfile', `FROM etcd\nRUN ${PUT} \\ \n  '${GOOD}'\n`],
  ])('in %s, where other rules apply', async (name, text) => {
    expect(await validate({ [name]: text }, '--strict', name)).toEndWith(0);
  });
});

it('--strict does not call an --ignore unused if the finding is in a comment', async () => {
  const files = { 'a.sh': `# ${PUT} '${BAD}'\n${PUT} '${GOOD}'\n` };
  expect(await validate(files, '--strict', '--ignore', 'host-bits', 'a.sh')).toEndWith(0);
});

it('--recursive takes neither a tag nor a directive in Terraform for a wrong config', async () => {
  const directive = GOOD.replace('"}}', '"%{ if var.direct },"DirectRouting":true%{ endif }}}');
  const files = {
    'net-conf.json': GOOD,
    'role.tf': 'policy = jsonencode({ Version = "1" })\ntags = { Network = "private" }\n',
    'directive.tf': `value = "{\\n${directive.slice(1).replaceAll('"', '\\"')}"\n`,
  };
  const result = await validate(files, '-r', '--strict', '.');
  expect(result).toEndWith(0);
  expect(result.stdout).not.toContain('role.tf');
});

it.each([
  ['10.244.100.0', 3],
  ['10.244.255.0', 0],
])(
  "--strict compares the BIG-IP's lease %s with a config that passes through jq",
  async (subnet, status) => {
    const config = GOOD.replace('"Backend"', '"SubnetMax":"10.244.200.0","Backend"');
    const lease = `etcdctl put /coreos.com/network/subnets/${subnet}-24 '${LEASE_VALUE}'`;
    const files = { 'a.sh': `echo '${config}' | jq -c . | ${PUT}\n${lease}\n` };
    expect(await validate(files, '--strict', 'a.sh')).toEndWith(status, {
      stdout: ['a.sh:1: not checked'],
    });
  },
);

it('--fix does not edit JSON that sed may rely on', async () => {
  const script = `echo '${GOOD.replace('Backend', 'backend')}' | sed s/backend/Backend/ | ${PUT}\n`;
  const cwd = temporaryFolder({ 'a.sh': script });
  expect(await runCliFast(['validate', '--fix', 'a.sh'], { cwd })).toEndWith(0, {
    stdout: ['a.sh:1: not checked'],
  });
  expect(readFileSync(`${cwd}/a.sh`, 'utf8')).toBe(script);
});

describe('a file in which nothing can be checked', () => {
  const FILES = {
    'envsubst.sh': `envsubst <<'EOF' | ${PUT}\n${GOOD.replace('10.244.0.0/16', 'NET')}\nEOF\n`,
    'jq.sh': `jq -n '{Network: $net, Backend: {Type: "vxlan"}}' --arg net "$1" > net-conf.json\n`,
    'encode.tf':
      'locals {\n  value = jsonencode({ Network = var.cidr, Backend = { Type = "vxlan" } })\n}\n',
    'release.tf':
      'resource "helm_release" "flannel" {\n  set {\n    name = "podCidr"\n    value = "10.0.0.0/61"\n  }\n}\n',
    'format.tf': `value = format("{\\n ${GOOD.slice(1).replace('10.244.0.0/16', '%s').replaceAll('"', '\\"')}", var.cidr)\n`,
    'minimal.tf': 'value = jsonencode({ Network = "10.244.0.0/16" })\n',
    'helm.sh': readSample('other/helm-values.sh'),
  };

  it.each(Object.entries(FILES))('%s exits with 3 if it is named', async (name, text) => {
    expect(await validate({ [name]: text })).toEndWith(3, {
      stdout: [NOTHING_CHECKED, 'Pipe the resulting'],
    });
  });

  it('is only named, with its line, by --recursive', async () => {
    const files = {
      ...FILES,
      'net-conf.json': GOOD,
      'aks.sh': 'az aks show --query networkProfile.podCidr\n',
    };
    expect(await validate(files, '-r', '--strict', '.')).toEndWith(0, {
      stdout: ['helm.sh:4: not checked', 'release.tf:3: not checked'],
    });

    const { unchecked } = JSON.parse((await validate(files, '-r', '-o', 'json', '.')).stdout);
    expect(new Set(unchecked.map(({ file }: { file: string }) => file))).toEqual(
      new Set(Object.keys(FILES)),
    );
  });

  it.each([
    ['net.json.j2', GOOD.replace('10.244.0.0/16', '{{ cidr }}'), false],
    [
      'config.yaml',
      `data:\n  net-conf.json: '${GOOD.replace('10.244.0.0/16', '{{ .Values.cidr }}')}'\n`,
      true,
    ],
  ])('%s gets advice that fits it', async (name, text, isHelm) => {
    const result = await validate({ [name]: text });
    expect(result).toEndWith(3, { stdout: ['Validate the rendered output'] });
    expect(result.stdout.includes('helm template')).toBe(isHelm);
  });
});

it.each([
  [
    'a here-document',
    (filler: string) => `cat > f <<EOF\n${filler}EOF\n${PUT} "${GOOD}"\n`,
    'a b c\n',
    'not in double quotes',
  ],
  [
    'commands with CRLF',
    (filler: string) => `${PUT} '${BAD}'\r\n${filler}`,
    'a;b;c;d\r\n',
    'cannot be parsed from here on',
  ],
  ['configs', (filler: string) => filler, 'echo \'{"Network":1,"SubnetLen":0}\'\n', 'Not checked'],
])('a script of 4 MB with %s fits into a heap of 256 MB', async (_, build, line, text) => {
  const cwd = temporaryFolder({
    'a.sh': `#!/bin/bash\n${build(line.repeat(4_100_000 / line.length))}`,
  });
  const result = await runCli(['validate', 'a.sh'], {
    cwd,
    env: { NODE_OPTIONS: '--max-old-space-size=256' },
  });
  expect(result).toEndWith(3, { stdout: [text] });
});
