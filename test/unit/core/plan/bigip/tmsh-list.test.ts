import { describe, expect, it } from 'vitest';
import { InvalidListingError } from '../../../../../src/providers/bigip/tmsh/object.ts';
import {
  type ListedObject,
  parseTmshListing,
} from '../../../../../src/providers/bigip/tmsh/parse.ts';

const PROMPT = 'root@(bigip1)(cfg-sync Standalone)(Active)(/Common)(tmos)# ';
const COMMAND = `${PROMPT}list net route\n`;
const ONE = `net route one {
    description "a \\"b\\" { c"
    gw 10.1.10.151
    network 10.244.23.0/24
}
`;
const TWO = `net route two {
    gw 10.1.10.152
    network 10.244.57.0/24
}
`;
const BOTH = `${ONE}${TWO}`;
const oneLine = BOTH.replace(/\n(?: +|(?=\}))/g, ' ');
const LESS = (percent: number) => `\x1b[7m---(less ${percent}%)---\x1b[m\r\x1b[K`;

describe('the output of tmsh list', () => {
  const routesIn = (text: string) =>
    parseTmshListing(text)
      .objects.filter(({ kind }) => kind === 'net route')
      .map(({ path, fields }) => [path, fields['description'], fields['gw'], fields['network']]);
  const ROUTES = [
    ['/Common/one', 'a "b" { c', '10.1.10.151', '10.244.23.0/24'],
    ['/Common/two', undefined, '10.1.10.152', '10.244.57.0/24'],
  ];

  it.each([
    ['as it is', BOTH],
    ['one-line', oneLine],
    ['one-line, wrapped between two words', oneLine.replace(' gw', '\ngw')],
    ['with CR LF', BOTH.replaceAll('\n', '\r\n')],
    ['with CR', BOTH.replaceAll('\n', '\r')],
    ['with no-break spaces and a BOM', `\ufeff${BOTH.replaceAll(' ', '\u00a0')}`],
    ['with tabs', BOTH.replaceAll('    ', '\t')],
    ['with colour', BOTH.replaceAll('net', '\x1b[1mnet\x1b[0m')],
    ['with backspaces', BOTH.replaceAll('net', 'n\bnet')],
    ['with prompts', `${COMMAND}${BOTH}${PROMPT}`],
    ['with a pager', `${COMMAND}${ONE}${LESS(52)}${TWO}\x1b[7m(END)\x1b[m\r\x1b[K${PROMPT}`],
    ['with a pager within an object', BOTH.replace('    gw', `${LESS(9)}    gw`)],
    ['with a pager whose escape characters are gone', `${ONE}[7m---(less 52%)---[m\r[K${TWO}`],
    ['with a pager, copied from the screen', `${ONE}---(less 52%)---\n${TWO}(END)`],
    ['with a login', `login as: root\nLast login: Mon\n${COMMAND}${BOTH}`],
    ['with a banner', `*** Authorized users only ***\n${BOTH}`],
    ['through ssh', `$ ssh root@f5 tmsh list net route\n${BOTH}Connection to f5 closed.\n$ `],
    ['from bash', `[root@f5:Active:Standalone] ~ # tmsh list net route\n${BOTH}`],
    ['recursive', BOTH.replaceAll('route ', 'route Common/')],
    ['with full paths', BOTH.replaceAll('route ', 'route /Common/')],
    ['listed again', `${COMMAND}${ONE.replace('.151', '.9')}${COMMAND}${BOTH}`],
    ['after an iRule', `ltm rule r {\nwhen X {\n # don't "\n}\n}\n${BOTH}`],
    ['after a text of several lines', `sys sshd {\n    banner-text "a\n}\nb {"\n}\n${BOTH}`],
  ])('is read %s', (_, text) => {
    expect(routesIn(text)).toEqual(ROUTES);
  });

  it.each([
    ['the prompt', `${PROMPT.replace('/Common', '/k8s')}list net route\n${TWO}`],
    ['the partition', TWO.replace('gw', 'partition k8s\n    gw')],
    ['the name', TWO.replace('two', 'k8s/two')],
  ])('resolves relative names against the folder in %s', (_, text) => {
    expect(routesIn(text)[0]?.[0]).toBe('/k8s/two');
    const network = text.replace('two', '10.244.57.0%2/24');
    expect(routesIn(network)[0]?.[0]).toBe('/k8s/10.244.57.0%2/24');
  });

  it('has names that are networks, as in guides of F5', () => {
    const [{ path, folder }] = parseTmshListing(TWO.replace('two', '10.244.57.0/24')).objects as [
      ListedObject,
    ];
    expect({ path, folder }).toEqual({ path: '/Common/10.244.57.0/24', folder: '/Common' });
  });

  it('is empty where a command printed nothing', () => {
    expect(routesIn(`${COMMAND}${PROMPT}`)).toEqual([]);
  });

  it.each([
    ['{"items":[]}', 'it is JSON'],
    ['---\nNet::Routes\nName  Destination\n', '"Net::Routes" is output of `tmsh show`'],
    ['Syntax Error: unexpected argument "net"', 'it contains the error "Syntax Error'],
    [`${COMMAND}01020036:3: The requested route was not found.`, 'it contains the error "01020036'],
    ['-bash: tmsh: command not found', 'it contains the error'],
    [`$ tmsh list net route\nConnection refused\n$ `, '"Connection refused" is not recognized'],
    [PROMPT, 'it contains no tmsh objects'],
    ['list of routes', 'it contains no tmsh objects'],
    ['server {\n}\n', '"server {" is not recognized'],
    [BOTH.slice(0, -20), 'in "net route two", the output is truncated'],
    [TWO.slice(20), '"}" is not recognized'],
    [`${ONE}${LESS(52)}${PROMPT}`, 'it is truncated at the pager prompt ---(less 52%)---'],
    [`${ONE}some words\n${TWO}`, '"some words" is not recognized'],
    [oneLine.replace('10.151', '10.\n151'), 'in "net route one", "151" is not a property name'],
    [oneLine.replace('" {', '"\n{'), 'the value of description is split across two lines'],
    [oneLine.replace('route one', 'route o\nne'), '"ne { description'],
    [TWO.replace('network', 'gw'), 'the property gw has two values'],
    [TWO.replace(/ +network.*\n/, ''), 'the property network is missing'],
    [`${TWO}${TWO.replace('.152', '.153')}`, 'the properties differ from an earlier object'],
    [
      `${COMMAND}${ONE}${COMMAND.replace('bigip1', 'bigip2')}${TWO}`,
      'it mixes the output of two BIG-IPs',
    ],
  ])('is rejected: %j', (text, reason) => {
    expect(() => parseTmshListing(text)).toThrow(InvalidListingError);
    expect(() => parseTmshListing(text)).toThrow(reason);
  });
});
