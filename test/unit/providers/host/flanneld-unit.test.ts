import { readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { listFlanneldUnits } from '../../../../src/io/files/flanneld-environment.ts';
import {
  type FlanneldCandidate,
  selectFlanneldProcesses,
  selectFlanneldUnit,
} from '../../../../src/providers/host/flanneld-program.ts';
import { temporaryFolder } from '../../../support/cli/process.ts';

const FLANNELD = { name: 'flanneld.service', program: '/opt/bin/flanneld', usesEtcd: true };
const FLANNEL = { name: 'flannel.service', program: '/opt/bin/flannel', usesEtcd: true };
const UNIT_CGROUP = '0::/system.slice/flannel.service\n';

function runProcess(command: string, cgroup = '0::/user.slice\n'): FlanneldCandidate {
  const commandLine = command.split(' ');
  return { pid: '7', name: path.basename(commandLine[0] ?? ''), commandLine, cgroup };
}

describe('listFlanneldUnits', () => {
  const readCase = (name: string) =>
    readFileSync(new URL(`../../../data/cases/units/${name}`, import.meta.url), 'utf8');

  it('finds the unit under both names, and lists flanneld.service first', () => {
    const files = [FLANNEL, FLANNELD].map(({ name }) => [name, readCase(name)]);
    const folder = temporaryFolder(Object.fromEntries(files));
    expect(listFlanneldUnits([folder])).toEqual([FLANNELD, FLANNEL]);
  });

  it('omits a masked unit', () => {
    const folder = temporaryFolder();
    symlinkSync('/dev/null', path.join(folder, 'flanneld.service'));
    expect(listFlanneldUnits([folder])).toEqual([]);
  });

  it.each([
    ['ExecStart=-/opt/bin/flannel', true],
    ['ExecStart=/opt/bin/flannel --kube-subnet-mgr=false', true],
    ['Environment=FLANNELD_KUBE_SUBNET_MGR=false\nExecStart=/opt/bin/flannel', true],
    ['ExecStart=/opt/bin/flannel --kube-subnet-mgr', false],
    ['Environment=OPTIONS=-kube-subnet-mgr\nExecStart=/opt/bin/flannel $OPTIONS', false],
    ['Environment=FLANNELD_KUBE_SUBNET_MGR=true\nExecStart=/opt/bin/flannel', false],
  ])('reads the program and the store of the leases from %j', (text, usesEtcd) => {
    const folder = temporaryFolder({ 'flannel.service': `[Service]\n${text}\n` });
    expect(listFlanneldUnits([folder])).toEqual([{ ...FLANNEL, usesEtcd }]);
  });
});

describe('a process called flannel', () => {
  it.each([
    ["is the unit's program", runProcess('/opt/bin/flannel'), [FLANNEL]],
    ["was started by the unit's script", runProcess('/usr/bin/flannel', UNIT_CGROUP), [FLANNEL]],
    ['has a flag of flanneld', runProcess('./flannel -iface=eth0'), []],
  ])('is the daemon if it %s', (_, candidate, units) => {
    expect(selectFlanneldProcesses([candidate], units)).toEqual([candidate]);
  });

  it.each([
    runProcess('/opt/cni/bin/flannel', '0::/system.slice/containerd.service\n'),
    runProcess('/opt/cni/bin/flannel', '0::/system.slice/kube-flannel.service\n'),
    runProcess('/opt/cni/bin/flannel --version'),
    { ...runProcess('/bin/sh /etc/init.d/flannel status'), name: 'flannel' },
  ])('is no daemon with the command line $commandLine', (candidate) => {
    expect(selectFlanneldProcesses([candidate], [FLANNEL])).toEqual([]);
  });
});

describe('selectFlanneldUnit', () => {
  const inKubernetes = runProcess('/opt/bin/flanneld --kube-subnet-mgr');

  it.each([
    ['the first unit if flanneld is stopped', undefined, FLANNELD],
    ['the first unit if none has started flanneld', runProcess('./flanneld'), FLANNELD],
    ['the unit of the running program', runProcess('/opt/bin/flannel'), FLANNEL],
    ['the unit of the cgroup first', runProcess('/opt/bin/flanneld', UNIT_CGROUP), FLANNEL],
    ['no unit beside a pod', runProcess('/opt/bin/flanneld', '0::/kubepods/pod1\n'), undefined],
    ['no unit for etcd beside --kube-subnet-mgr', inKubernetes, undefined],
  ])('selects %s', (_, flanneld, expected) => {
    expect(selectFlanneldUnit([FLANNELD, FLANNEL], flanneld, [])).toBe(expected);
  });

  it('selects a unit that has --kube-subnet-mgr itself', () => {
    const unit = { ...FLANNEL, usesEtcd: false };
    expect(selectFlanneldUnit([FLANNELD, unit], inKubernetes, [])).toBe(unit);
  });

  it('selects a unit beside k3s only while flanneld runs', () => {
    const flanneld = runProcess('/opt/bin/flannel');
    expect(selectFlanneldUnit([FLANNEL], undefined, ['k3s-agent'])).toBeUndefined();
    expect(selectFlanneldUnit([FLANNEL], undefined, ['kubelet'])).toBe(FLANNEL);
    expect(selectFlanneldUnit([FLANNEL], flanneld, ['k3s-agent'])).toBe(FLANNEL);
  });
});
