import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  BACKEND_DATA,
  buildFlannelAnnotations,
  diffFlannelAnnotations,
  enablesKubeSubnetManager,
  parseVtepMacAsJson,
  parseVtepMacByQuotes,
} from '../../../../src/core/flannel/annotations.ts';

const MAC = '86:a8:e1:95:5e:cf';
const RIGHT = buildFlannelAnnotations('10.1.10.151', MAC);

describe('the annotations of a Node', () => {
  it('are the four that flannel writes, with VtepMAC as the only key', () => {
    expect(RIGHT).toEqual({
      'flannel.alpha.coreos.com/backend-data': '{"VtepMAC":"86:a8:e1:95:5e:cf"}',
      'flannel.alpha.coreos.com/backend-type': 'vxlan',
      'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
      'flannel.alpha.coreos.com/public-ip': '10.1.10.151',
    });
  });

  it.each([
    ['what is written', `{"VtepMAC":"${MAC}"}`, MAC, MAC],
    ["flannel's own, VNI first", `{"VNI":1,"VtepMAC":"${MAC}"}`, MAC, 'VtepMAC'],
    ['VNI behind', `{"VtepMAC":"${MAC}","VNI":1}`, MAC, MAC],
    ['a VNI in quotes', `{"VNI":"1","VtepMAC":"${MAC}"}`, MAC, '1'],
    ['another case of the key', `{"vtepMAC":"${MAC}"}`, null, MAC],
    ['the key twice', `{"VtepMAC":"x","VtepMAC":"${MAC}"}`, MAC, 'x'],
    ['an empty MAC', '{"VtepMAC":""}', '', ''],
    ['null', '{"VtepMAC":null}', null, null],
    ['a number', '{"VtepMAC":5}', null, null],
    ['single quotes', `{'VtepMAC':'${MAC}'}`, null, null],
    ['the bare MAC', MAC, null, null],
    ['nothing', '', null, null],
    ['a list', '[]', null, null],
    ['an inherited name', '{"__proto__":{"VtepMAC":"x"}}', null, 'VtepMAC'],
  ])('are parsed as CIS parses them: %s', (_, text, byJson, byQuotes) => {
    expect({
      macByJson: parseVtepMacAsJson(text),
      macByQuotes: parseVtepMacByQuotes(text),
    }).toEqual({
      macByJson: byJson,
      macByQuotes: byQuotes,
    });
  });

  it.each([
    ['equal', {}, []],
    ['with a VNI behind the MAC', { [BACKEND_DATA]: `{"VtepMAC":"${MAC}","VNI":1}` }, []],
    ['with blanks', { [BACKEND_DATA]: `{ "VtepMAC" : "${MAC}" }` }, []],
    ['with the VNI first', { [BACKEND_DATA]: `{"VNI":1,"VtepMAC":"${MAC}"}` }, [BACKEND_DATA]],
    ['in upper case', { [BACKEND_DATA]: `{"VtepMAC":"${MAC.toUpperCase()}"}` }, [BACKEND_DATA]],
    [
      'with dashes',
      { [BACKEND_DATA]: `{"VtepMAC":"${MAC.replaceAll(':', '-')}"}` },
      [BACKEND_DATA],
    ],
    ['of another MAC', { [BACKEND_DATA]: '{"VtepMAC":"86:a8:e1:95:5e:ce"}' }, [BACKEND_DATA]],
  ])('that are %s are rewritten only if a CIS release would misread them', (_, changed, wanted) => {
    const differences = diffFlannelAnnotations({ ...RIGHT, ...changed }, '10.1.10.151', MAC);
    expect(differences.map(({ annotation }) => annotation)).toEqual(wanted);
  });

  it("are left unchanged exactly when both of CIS's parsers read the correct MAC", async () => {
    const text = fc.oneof(
      fc.json(),
      fc
        .constantFrom('VNI', 'VtepMAC', 'vtepMAC')
        .chain((key) =>
          fc.constantFrom(MAC, '1', '').map((value) => `{"${key}":"${value}","VtepMAC":"${MAC}"}`),
        ),
      fc.string(),
    );
    await fc.assert(
      fc.property(text, (backendData) => {
        const annotations = { ...RIGHT, [BACKEND_DATA]: backendData };
        const isUnchanged = diffFlannelAnnotations(annotations, '10.1.10.151', MAC).length === 0;
        expect(isUnchanged).toBe(
          parseVtepMacAsJson(backendData) === MAC && parseVtepMacByQuotes(backendData) === MAC,
        );
      }),
    );
  });

  it('are all written if they are missing, and unrelated annotations are ignored', () => {
    expect(diffFlannelAnnotations({ 'example.org/mine': 'x' }, '10.1.10.151', MAC)).toEqual(
      Object.entries(RIGHT).map(([annotation, after]) => ({ annotation, before: null, after })),
    );
  });
});

describe('enablesKubeSubnetManager', () => {
  it.each(['', '=1', '=t', '=T', '=true', '=TRUE', '=True', '="true"', '=0 -kube-subnet-mgr'])(
    'reads --kube-subnet-mgr%s as on',
    (rest) => {
      expect(enablesKubeSubnetManager(`flanneld --kube-subnet-mgr${rest} --ip-masq`)).toBe(true);
    },
  );

  it.each(['=0', '=f', '=F', '=false', '=FALSE', '=False', '=$(VALUE)', ' --kube-subnet-mgr=0'])(
    'does not read --kube-subnet-mgr%s as on',
    (rest) => {
      expect(enablesKubeSubnetManager(`flanneld --kube-subnet-mgr${rest} --ip-masq`)).toBe(false);
    },
  );
});
