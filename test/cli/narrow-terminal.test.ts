import stringWidth from 'fast-string-width';
import { beforeAll, expect, it } from 'vitest';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { siteFileHeader } from '../support/sites.ts';

const SITE = `${siteFileHeader('站点甲')}etcd: { endpoints: ["file:store.json"] }
network: { Network: 10.244.0.0/16, SubnetMax: 10.244.99.0, Backend: { Type: vxlan } }
bigips:
  - { name: 上海（浦东）机房（一号, subnet: 10.244.100.0/24, publicIP: 10.1.10.245, vtepMAC: "00:0c:29:2e:db:2e" }
`;

let cwd = '';
beforeAll(async () => {
  cwd = temporaryFolder({ 's.yaml': SITE, 'bad.yaml': SITE.replaceAll('99.0', '255.0') });
  await runBuiltCli(['apply', '-f', 's.yaml', '--yes'], { cwd });
  for (let i = 0; i < 2; i++) await runBuiltCli(['backup', '-f', 's.yaml'], { cwd });
});

const LOCALES = ['C.UTF-8', 'C'] as const;
const COMMANDS = [
  ['list', '-f', 's.yaml'],
  ['list', '-f', 's.yaml', '-o', 'wide'],
  ['list', '-f', 's.yaml', '-o', 'map'],
  ['validate', 's.yaml', 'bad.yaml'],
  ['diff', '-f', 's.yaml'],
  ['doctor', '-f', 's.yaml'],
  ['backup', 'list'],
];

/** Lines that are wider than the terminal although they could be broken. */
function tooWide(screen: string, columns: number): string[] {
  return screen.split('\n').filter((line) => {
    // Commands, and what is one word, alone or behind its title.
    const isUnbreakable = /^(?:Next: .*|error: .*| *\S+|\w+ {2,}\S+)$/.test(line);
    return !isUnbreakable && stringWidth(line) > columns;
  });
}

it.for(COMMANDS.flatMap((args) => [40, 60, 80].map((columns) => [args, columns] as const)))(
  '%j stays within %i columns',
  async ([args, columns]) => {
    for (const LC_ALL of LOCALES) {
      const { screen } = await runWithPromptsInProcess(args, cwd, [], { columns, env: { LC_ALL } });
      expect(screen.length).toBeGreaterThan(20);
      expect(tooWide(screen, columns)).toEqual([]);
    }
  },
);
