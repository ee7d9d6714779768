import { describe, expect, it } from 'vitest';
import {
  applyAutomaticFixes,
  checkDocument,
  type LintOptions,
} from '../../../../src/core/validate/document.ts';
import { readScript } from '../../../../src/core/validate/shell/etcd-writes.ts';
import { parseSubnet } from '../../../../src/util/net/address.ts';
import { marked } from '../../marked.ts';

const OPTIONS: LintOptions = { readScript };
const CONFIG = '{"Network":"10.88.0.0/16", "Backend": {"Type": "vxlan"}}';
const ESCAPED = CONFIG.replaceAll('"', '\\"');
const COMPACT = ESCAPED.replaceAll(' ', '');
const SET = 'etcdctl set /plant/network/config';

const check = (text: string, name = 'setup.sh', options: LintOptions = {}) =>
  checkDocument(text, name, { ...OPTIONS, ...options });
const listFindings = (...args: Parameters<typeof check>) =>
  check(...args).findings.map(({ severity, rule }) => `${severity} ${rule}`);

describe('a config is valid if etcdctl receives valid JSON', () => {
  it.each([
    ['quotes that end inside a value', `${SET} '${CONFIG.replace('10.88.0.0/16', "'$&'")}'`],
    ['escaped quotes', `${SET} "${ESCAPED}"`],
    ['escaped quotes in bash -c', `bash -c "${SET} '${ESCAPED}'"`],
    ['nested single quotes', `sudo sh -ec '${SET} '"'"'${CONFIG}'"'"`],
    ['backslashes instead of quotes', `${SET} ${CONFIG.replace(/[{}" ]/g, '\\$&')}`],
    ['ANSI-C quotes', `${SET} $'{\\n${CONFIG.slice(1)}'`],
    ['a continued line in double quotes', `${SET} \\\n "${ESCAPED.replace(', ', ',\\\n')}"`],
    ['Windows line endings', `#!/bin/sh\r\n${SET} \\\r\n  '${CONFIG}'\r\n`],
    [
      'a variable in the JSON',
      `NET=10.88.0.0/16\n${SET} '${CONFIG.replace('10.88.0.0/16', "'$NET'")}'`,
    ],
    ['a variable with the JSON', `export JSON='${CONFIG}'\n${SET} "\${JSON}"`],
    ['a command for ssh in quotes', `ssh etcd-1 "${SET} '${ESCAPED}'"`],
    ['arguments that ssh joins', `ssh -i ~/.ssh/id etcd-1 ${SET} "'${ESCAPED}'"`],
    ['an option value that is named after ssh', `etcdctl -C $SSH_HOST set /a/config '${CONFIG}'`],
    ['a user that is named ssh', `sudo -u ssh ${SET} '${CONFIG}'`],
    ['a function that evaluates its arguments', `run() { eval "$@"; }\nrun ${SET} '${ESCAPED}'`],
    ['a path that is named after ssh', `\${SSH_DIR}/${SET} '${CONFIG}'`],
    ['an IFS without a space', `IFS=$'\\n\\t'\nJSON='${CONFIG}'\n${SET} $JSON`],
    ['an unquoted variable in zsh', `#!/bin/zsh\nJSON='${CONFIG}'\n${SET} $JSON`],
    ['a here-document', `${SET} <<EOF\n${CONFIG}\nEOF\n`],
    ['a temporary file', `echo '${CONFIG}' > f\n${SET} "$(cat f)"`],
    ['a pipe', `echo '${CONFIG}' | ${SET}`],
    ['braces that sh does not expand', `#!/bin/sh\n${SET} ${COMPACT}`],
    ['a command that is only printed', `${SET} '${CONFIG}'\necho ${SET} '${ESCAPED}' >> later.sh`],
    [
      'a line that is also YAML',
      `${SET} '{"Network":"10.88.0.0/16","Backend":{"Type":"vxlan"}, "SubnetLen": 24}'`,
    ],
    ['the syntax of another shell', `foreach x (a b)\n${SET} '${CONFIG}'\nend`],
    [
      'curl',
      `curl -XPUT http://etcd:2379/v2/keys/plant/config -d 'value=${CONFIG}&prevExist=false'`,
    ],
  ])('with %s', (_, text) => {
    expect(check(text)).toMatchObject({ findings: [], isUnchecked: false, isRecognised: true });
    expect(listFindings(text.replace('10.88.0.0', '10.88.4.1'))).toEqual(['error host-bits']);
  });

  it.each([
    [
      'flanneld.service',
      `[Unit]\nDescription=Bob's\n[Service]\nExecStartPre=-${SET} '${ESCAPED}'\n`,
    ],
    ['flanneld.service', `[Service]\nExecStartPre=${SET} '${CONFIG.replace(', ', ', \\\n')}'\n`],
    ['flanneld.service', `[Service]\nExecStartPre=/bin/sh -c "${SET} \\'${ESCAPED}\\'"\n`],
    ['flanneld.service', `[Service]\nExecStartPre=/bin/sh -c '${SET} \\'${CONFIG}\\''\n`],
    [
      'setup.sh',
      `cat > flanneld.service <<EOF\n[Service]\nExecStartPre=${SET} '${ESCAPED}'\nEOF\n`,
    ],
    ['setup.sh', `cat > later.sh <<EOF\n${SET} '${CONFIG.replace(', ', ', \\\n')}'\nEOF\n`],
    [
      'Dockerfile',
      `FROM etcd\nRUN true && \\\n# it's next\n  ${SET} '${CONFIG.replace(', ', ', \\\n')}'\n`,
    ],
    ['Dockerfile', `FROM etcd\nCMD ["etcdctl", "set", "/plant/config", "${ESCAPED}"]\n`],
    ['main.tf', `provisioner "local-exec" {\n  command = "${SET} '${ESCAPED}'"\n}\n`],
    ['main.yml', `- shell: "${SET} '${ESCAPED}'"\n`],
    ['main.yml', `- shell: >\n    etcdctl set \\\n    /plant/config \\\n    '${CONFIG}'\n`],
    ['user-data', `#cloud-config\nruncmd:\n  - '${SET} ''${CONFIG}'''\n`],
  ])('in %s: %j', (name, text) => {
    expect(check(text, name)).toMatchObject({ findings: [], isUnchecked: false });
    expect(listFindings(text.replace('10.88.0.0', '10.88.4.1'), name)).toEqual(['error host-bits']);
  });
});

it.each([
  ['a.sh', `KEY=/shop/config\netcdctl put $KEY '{"network":"shop"}'\n${SET} '${CONFIG}'`],
  ['a.yml', `- shell: consul kv put shop/config '{"a":1}'\n- shell: |\n    ${SET} '${CONFIG}'`],
])("the config of another program in %s is not taken for flannel's", (name, text) => {
  expect(listFindings(text, name)).toEqual([]);
});

describe('a config is invalid if the shell changes the JSON', () => {
  it.each([
    ['unescaped quotes', 'a.sh', `${SET} "${CONFIG}"`],
    ['no quotes', 'a.sh', `${SET} ${CONFIG}`],
    ['no quotes and a leading space', 'a.sh', `${SET} ${CONFIG.replace('{', '{ ')}`],
    ['no quotes or spaces', 'a.sh', `${SET} ${CONFIG.replaceAll(' ', '')}`],
    ['escapes in single quotes', 'a.sh', `${SET} '${ESCAPED}'`],
    ['braces that bash expands', 'a.sh', `#!/bin/bash\n${SET} ${COMPACT}`],
    ['an unquoted variable', 'a.sh', `JSON='${CONFIG}'\n${SET} $JSON`],
    ['a misquoted variable', 'a.sh', `JSON="${CONFIG}"\n${SET} "$JSON"`],
    ['unescaped quotes in bash -c', 'a.sh', `bash -c "${SET} '${CONFIG}'"`],
    ['quotes that ssh loses', 'a.sh', `ssh etcd-1 ${SET} '${CONFIG}'`],
    ['quotes that ssh loses after sudo', 'a.sh', `sudo -u ssh -E ssh etcd-1 ${SET} '${CONFIG}'`],
    ['quotes that ssh in a variable loses', 'a.sh', `$SSH etcd-1 ${SET} '${CONFIG}'`],
    ['an IFS for another command', 'a.sh', `IFS=, read A B\nJSON='${CONFIG}'\n${SET} $JSON`],
    ['a misquoted echo', 'a.sh', `echo "${CONFIG}" | ${SET}`],
    ['a function and a condition', 'a.sh', `f() {\n if true; then ${SET} "${CONFIG}"; fi\n}`],
    ['a script in a here-document', 'a.sh', `ssh etcd-1 <<'EOF'\n${SET} "${CONFIG}"\nEOF\n`],
    ['a unit', 'a.service', `[Service]\nExecStartPre=${SET} "${CONFIG}"\n`],
    ['a Dockerfile', 'Dockerfile', `FROM etcd\nRUN ${SET} "${CONFIG}"\n`],
    ['a playbook', 'main.yml', `- shell: |\n    ${SET} "${CONFIG}"\n`],
  ])('with %s', (_, name, text) => {
    expect(check(text, name).findings).toMatchObject([
      { rule: 'flannel-rejects', fix: expect.stringContaining('single quotes') },
    ]);
  });
});

describe('text that cannot be resolved is not checked', () => {
  it.each([
    `${SET} '{"Network":"'$NET'"}'`,
    `${SET} '{"Network":"'\`cat net\`'"}'`,
    `${SET} "{\\"Network\\":\\"\${1:-10.88.0.0/16}\\"}"`,
    `${SET} "$(cat config.json)"`,
    `NET=none\nNET=10.88.0.0/16\n${SET} '{"Network":"'$NET'"}'`,
    `NET=none\nread -r NET\n${SET} '{"Network":"'$NET'"}'`,
    `NET=none\n. ./settings\n${SET} '{"Network":"'$NET'"}'`,
    `NET=none\ngetopts n: NET\n${SET} '{"Network":"'$NET'"}'`,
    `NET=none\neval "$(settings)"\n${SET} '{"Network":"'$NET'"}'`,
    `NET=\n: \${NET:=10.88.0.0/16}\n${SET} '{"Network":"'$NET'"}'`,
    `NET=""\nexport $(xargs < .env)\n${SET} '{"Network":"'$NET'"}'`,
    `NET=__POD_CIDR__\n${SET} '{"Network":"'$NET'"}'`,
    `[ -n "$CI" ] && NET=skip\n${SET} '{"Network":"'$NET'"}'`,
    `NET=none true\n${SET} '{"Network":"'$NET'"}'`,
  ])('%j', (text) => {
    expect(check(text).isUnchecked).toBe(true);
  });

  it('also if variables double their length a hundred times', () => {
    const doubling = Array.from({ length: 100 }, (_, n) => `V${n + 1}=$V${n}$V${n}\n`).join('');
    for (const first of ['x', '']) {
      expect(check(`V0=${first}\n${doubling}${SET} '{"Network":"'$V100$NET'"}'`).isUnchecked).toBe(
        true,
      );
    }
  });
});

describe('a finding has its position in the script', () => {
  it.each([
    `${SET} '{"Network":"'10.88.0.0/16'", «"SubnetMaks": 1}'`,
    `#!/bin/sh\r\n\r\nbash -c "${SET} '{\\"Network\\":\\"10.88.0.0/16\\", «\\"SubnetMaks\\": 1}'"\r\n`,
    `JSON='{"Network":"10.88.0.0/16", «"SubnetMaks": 1}'\n${SET} "$JSON"\netcdctl put /b/config "$JSON"`,
  ])('%j', (text) => {
    const { text: plain, line, column } = marked(text);
    const { findings, lines } = check(plain);
    const unknownKeys = findings.filter(({ rule }) => rule === 'unknown-key');
    expect(unknownKeys.map(({ span }) => span && lines.at(span.start))).toEqual([{ line, column }]);
  });
});

describe('--fix', () => {
  it.each([`${SET} '${CONFIG}'`, `sh -c "${SET} '${ESCAPED}'"`, `J="${ESCAPED}"\n${SET} "$J"`])(
    'keeps the quoting of %j',
    (text) => {
      expect(applyAutomaticFixes(text.replace('88.0.0', '88.4.1'), 'a.sh', OPTIONS).text).toBe(
        text,
      );

      const reserved = [parseSubnet('10.88.100.0/24') ?? expect.unreachable()];
      const fixed = applyAutomaticFixes(text, 'a.sh', { ...OPTIONS, reserved }).text;
      expect(listFindings(fixed, 'a.sh', { reserved })).toEqual([]);
    },
  );

  it('does not change a variable that other commands may use', () => {
    const text = `NET=10.88.4.1/16\n${SET} '{"Network":"'$NET'"}'`;
    expect(applyAutomaticFixes(text, 'a.sh', OPTIONS).text).toBe(text);
  });
});

describe('a lease that the script writes', () => {
  const WRITE_CONFIG = `${SET} '${CONFIG}'\n`;
  const KEY = '/plant/network/subnets/10.88.100.0-24';
  const LEASE = `'{"PublicIP":"10.1.10.245","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:2e:db:2e"}}'`;
  const SCRIPT = `${WRITE_CONFIG}etcdctl set ${KEY} ${LEASE}\n`;

  it.each([
    ['etcdctl', 'a.sh', SCRIPT],
    ['a TTL of 0', 'a.sh', `${WRITE_CONFIG}etcdctl set --ttl 0 ${KEY} ${LEASE}`],
    ['an unresolved MAC', 'a.sh', SCRIPT.replace('00:0c:29:2e:db:2e', () => `'$MAC'`)],
    ['an unresolved prefix', 'a.sh', SCRIPT.replace('/plant', '$P').replace('/plant', `\${P}`)],
    ['a variable for the subnet', 'a.sh', `S=10.88.100.0\n${SCRIPT.replace('10.88.100.0', '$S')}`],
    [
      'a config in a here-document',
      'a.sh',
      `${SET} <<E\n${CONFIG}\nE\netcdctl set ${KEY} ${LEASE}`,
    ],
    ['curl', 'a.sh', `${WRITE_CONFIG}curl -XPUT http://etcd:2379/v2/keys${KEY} -d value=${LEASE}`],
    ['tasks of a playbook', 'a.yml', SCRIPT.replace(/^etcdctl/gm, '- shell: |\n    etcdctl')],
  ])('is a warning inside the range, with %s', (_, name, text) => {
    expect(listFindings(text, name)).toEqual(['warning range-includes-bigip']);
    expect(applyAutomaticFixes(text, name, OPTIONS).text).toBe(text);
  });

  it.each([
    ['lies outside the range', SCRIPT.replace('"Backend":', '"SubnetMax":"10.88.99.0","Backend":')],
    ["is a node's reservation", `${WRITE_CONFIG}etcdctl set ${KEY} '{"PublicIP":"10.1.10.151"}'`],
    [
      "keeps a node's value",
      `${WRITE_CONFIG}key=${KEY}\nvalue=$(etcdctl get "$key") && etcdctl set "$key" "$value"`,
    ],
    ['has a TTL', `${WRITE_CONFIG}etcdctl set ${KEY} ${LEASE} -ttl 86400`],
    ['has an etcd lease', `${WRITE_CONFIG}etcdctl put --lease=$ID ${KEY} ${LEASE}`],
    [
      'has a TTL for curl',
      `${WRITE_CONFIG}curl -XPUT http://etcd/v2/keys${KEY} -d value=${LEASE} -d ttl=60`,
    ],
    ['has another prefix', SCRIPT.replace('/plant', '/office')],
    ['is commented out', `${WRITE_CONFIG}# etcdctl set ${KEY} ${LEASE}`],
    ['may belong to either of two configs', WRITE_CONFIG + SCRIPT],
  ])('is valid if it %s', (_, text) => {
    expect(listFindings(text)).toEqual([]);
  });

  it('is reported only once, as an error, if --bigip-subnet names its subnet', () => {
    const reserved = [parseSubnet('10.88.100.0/24') ?? expect.unreachable()];
    expect(listFindings(SCRIPT, 'a.sh', { reserved })).toEqual(['error range-includes-bigip']);
  });

  it('can be accepted with --ignore', () => {
    expect(listFindings(SCRIPT, 'a.sh', { ignore: ['range-includes-bigip'] })).toEqual([]);
  });
});
