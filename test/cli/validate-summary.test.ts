import { describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const CONFIG = '{"Network":"10.244.0.0/16","SubnetMax":"10.244.99.0","Backend":{"Type":"vxlan"}}';
const WRITE_CONFIG = `etcdctl put /coreos.com/network/config '${CONFIG}'`;
const SCRIPT = `#!/bin/sh
${WRITE_CONFIG}
etcdctl put /coreos.com/network/subnets/10.244.50.0-24 '{"PublicIP":"10.1.10.245"}'
`;

function validateInput(input: string, ...args: string[]) {
  const cwd = temporaryFolder({ 'site.yaml': DEFAULT_SITE_YAML });
  return runCliFast(['validate', '-', ...args], { cwd, input });
}

describe('the summary of validate', () => {
  it("counts a BIG-IP's lease in the script as checked, and fails --strict if it is inside the range", async () => {
    const script = SCRIPT.replace('.245"', '.245","BackendData":{"VtepMAC":"00:0c:29:2e:db:2e"}');
    expect(await validateInput(script)).toEndWith(0, { stdout: ['[range-includes-bigip]'] });
    expect(await validateInput(script, '--strict')).toEndWith(3);
    expect(await validateInput(script.replace('50.0-24', '100.0-24'), '--strict')).toEndWith(0, {
      stdout: '1 file checked, all valid, 0 warnings\n',
    });
  });

  it('says that no BIG-IP subnet was checked, without failing --strict', async () => {
    expect(await validateInput(SCRIPT, '--strict')).toEndWith(0, {
      stdout:
        '1 file checked, all valid, 0 warnings. No BIG-IP subnet was checked (use --bigip-subnet).\n',
    });
  });

  it('only counts the results once --bigip-subnet is passed', async () => {
    expect(await validateInput(SCRIPT, '--bigip-subnet', '10.244.50.0/24')).toEndWith(3);
    expect(await validateInput(SCRIPT, '--bigip-subnet', '10.244.100.0/24')).toEndWith(0, {
      stdout: '1 file checked, all valid, 0 warnings\n',
    });
  });

  it("does not suggest that a site file's subnets were checked against another file", async () => {
    expect(await validateInput(SCRIPT, 'site.yaml')).toEndWith(0, {
      stdout: ['No BIG-IP subnet was checked in 1 file (use --bigip-subnet).'],
    });
  });

  it('mentions a template beside a valid config', async () => {
    const template = WRITE_CONFIG.replace('10.244.0.0/16', '{{ network }}');
    expect(await validateInput(`${SCRIPT}${template}`)).toEndWith(0, {
      stdout: [
        '-:4: not checked: The configuration has template placeholders',
        'Not checked: -:4.',
      ],
    });
  });
});

describe('a network config on standard input', () => {
  it.each([
    ['below a // comment', `// comment\n${CONFIG}`],
    ['below a comment with a colon', `// owner: network team\r\n${CONFIG}`],
    ['below a # comment', `# comment\n${CONFIG}`],
    ['below a block comment', `/*\n * comment\n */\n${CONFIG}`],
    ['above a comment', `${CONFIG}\n// comment\n`],
    ['with an extra brace', `${CONFIG}}`],
    ['after a byte order mark', `\ufeff${CONFIG}`],
  ])('is invalid %s, as in a file', async (_, input) => {
    const rejection = { stdout: ['flannel cannot parse this JSON', '[flannel-rejects]'] };
    expect(await validateInput(input)).toEndWith(3, rejection);
    expect(await validateInput(input, '--stdin-filename', 'a.json')).toEndWith(3, rejection);
  });

  it.each([
    ['a systemd unit', `# comment\n[Service]\nExecStartPre=${WRITE_CONFIG}\n`],
    ['a group of shell commands', `#!/bin/sh\n{\n  ${WRITE_CONFIG}\n} >log\n`],
    ['the output of etcdctl get', `/coreos.com/network/config\n${CONFIG}\n`],
  ])('is valid inside %s', async (_, input) => {
    expect(await validateInput(input)).toEndWith(0);
  });
});
