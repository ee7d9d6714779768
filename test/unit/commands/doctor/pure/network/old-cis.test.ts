import { describe, expect, it } from 'vitest';
import { BACKEND_DATA } from '../../../../../../src/core/flannel/annotations.ts';
import {
  ALL_ADDRESSES,
  device,
  diagnoseSite,
  idsOf,
  kubeNode,
  macOf,
  NOT_READ,
  PARTS_WITH_CIS,
  type Parts,
  read,
} from '../observations.ts';

const NODES_WITH_VNI_FIRST = [11, 12].map((number) => {
  const backendData = JSON.stringify({ VNI: 1, VtepMAC: macOf(number) });
  return kubeNode(number, {
    annotations: { ...kubeNode(number).annotations, [BACKEND_DATA]: backendData },
  });
});

function diagnoseWithImage(version: string, parts: Parts = {}) {
  return diagnoseSite({
    host: NOT_READ,
    nodes: read(NODES_WITH_VNI_FIRST),
    cisVersion: null,
    cisDeployments: PARTS_WITH_CIS.cisDeployments.map((cis) => ({ ...cis, version })),
    ...parts,
  });
}

it('the image of a CIS that misreads the annotations causes no failure', () => {
  expect(idsOf(diagnoseWithImage('2.1.0').checks, 'fail')).toEqual([]);
});

describe('missing FDB records', () => {
  const members = device().members.map((member) => ({ ...member, monitored: 'down' as const }));
  const outage = { bigip: read(device({ fdb: [], members })), silent: ALL_ADDRESSES };
  const listFailures = (version: string, parts: Parts = {}) =>
    diagnoseWithImage(version, { ...outage, ...parts }).checks.filter(
      ({ status }) => status === 'fail',
    );

  it("are explained by the version of CIS's image, instead of getting a restart", () => {
    const failures = listFailures('2.1.0');
    expect(failures).toMatchObject([
      {
        id: 'bigip-fdb',
        advice: expect.stringMatching(/CIS 2\.1\.0.*node-11.*apply --only nodes/s),
      },
    ]);
    expect(failures[0]?.remediation).toBeUndefined();
  });

  it.each<[string, string, Parts]>([
    ['CIS has the fix', '2.2.2', {}],
    ['the version is unknown', 'latest', {}],
    ['the user names a later version', '2.1.0', { cisVersion: '2.16.1' }],
    ['the MAC comes first', '2.1.0', { nodes: read([kubeNode(11), kubeNode(12)]) }],
  ])('still get a restart after a wait if %s', (_, version, parts) => {
    expect(listFailures(version, { ...parts, waitedMs: 60_000 })).toMatchObject([
      { id: 'bigip-fdb', remediation: { commands: [expect.stringContaining('rollout restart')] } },
    ]);
  });
});
