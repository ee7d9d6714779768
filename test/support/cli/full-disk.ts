import { expect, it } from 'vitest';
import { DEFAULT_SITE_YAML } from '../sites.ts';
import { runCli, temporaryFolder } from './process.ts';

const STORE = '--endpoints file:store.json';
const FILL_DISK = 'cat /dev/zero > disk/filler 2> /dev/null';
const DISK_IS_FULL = /\(ENOSPC\)\. The disk is full\./;

/** Defines the tests of a full disk. Node.js and Bun write files differently, so both the npm build and the executable run them. */
export function testFullDisk(program: readonly string[]): void {
  /** Runs a script in which `"$@"` is the program, and `disk/` has room for one page. Afterwards, it lists that folder. */
  function runWithSmallDisk(script: string) {
    const cwd = temporaryFolder({
      'flannel-bigip.yaml': DEFAULT_SITE_YAML,
      'n.json': '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}',
    });
    const fullScript = `mkdir disk && mount -t tmpfs -o size=4k tmpfs disk || exit 99
      "$@" apply --yes ${STORE} > /dev/null
      ${script}; code=$?; ls -A disk; exit $code`;
    return runCli([], {
      cwd,
      command: ['unshare', '-m', 'sh', '-c', fullScript, 'sh', ...program],
    });
  }

  it('exits with status 1 if only a part of the output fits', async () => {
    const leaveTenBytes = 'head -c $(($(getconf PAGESIZE) - 10)) /dev/zero > disk/out';
    const result = await runWithSmallDisk(`${leaveTenBytes}; "$@" backup - ${STORE} >> disk/out`);
    expect(result).toEndWith(1, { stderr: DISK_IS_FULL });
  });

  it('exits with status 0 if the output fits', async () => {
    const script = `"$@" backup - ${STORE} > disk/out && tail -n 1 disk/out`;
    expect(await runWithSmallDisk(script)).toEndWith(0, { stdout: '}\nout\n' });
  });

  it.each([
    ['a support bundle', `doctor bundle disk/case.tar.gz --only etcd ${STORE}`],
    ['a backup', `backup disk/b.json ${STORE}`],
    ['a file store', 'apply --yes --endpoints file:disk/store.json'],
  ])('says that the disk is full, and leaves no part of %s', async (_, args) => {
    const result = await runWithSmallDisk(`${FILL_DISK}; "$@" ${args} > /dev/null`);
    expect(result).toEndWith(1, { stdout: 'filler\n', stderr: DISK_IS_FULL });
    expect(result.stderr).not.toMatch(/permissions|writable/);
  });

  it('leaves no part of the copy of a site file that init would replace', async () => {
    const init = `"$@" init --force --file disk/site.yaml ${STORE} < /dev/null > /dev/null`;
    const result = await runWithSmallDisk(`cp flannel-bigip.yaml disk/site.yaml; ${init}`);
    expect(result).toEndWith(1, {
      stdout: 'site.yaml\n',
      stderr: ['site.yaml.old', 'The disk is full.'],
    });
  });

  it('leaves a file unchanged that has no room for its fix', async () => {
    const fix = '"$@" validate disk/n.json --fix --bigip-subnet 10.244.100.0/24 > /dev/null';
    const result = await runWithSmallDisk(`cp n.json disk; ${fix} || cmp n.json disk/n.json`);
    expect(result).toEndWith(0, { stdout: 'n.json\n', stderr: DISK_IS_FULL });
  });
}
