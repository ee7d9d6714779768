import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  ACCEPT_RANGE,
  DECLINE_APPLY,
  DOWN,
  ENTER,
  INTERRUPT,
  type PromptResponse,
  UP,
} from '../support/cli/prompts.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { getTestCertificates } from '../support/network/certificates.ts';
import { freePorts } from '../support/network/ports.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  nodeLease,
  storeWith,
} from '../support/sites.ts';

const FILE = 'flannel-bigip.yaml';
const CLEAR = '\u0015';

function siteIn(folder: string) {
  return parse(readFileSync(`${folder}/${FILE}`, 'utf8'));
}

/** Everything that is asked of a new site with one BIG-IP, with answers where Enter is not enough. */
const NEW_SITE: readonly PromptResponse[] = [
  ['etcd endpoints:', `file:new.json${ENTER}`],
  ["flannel's key prefix in etcd:", ENTER],
  ['Site name:', `berlin${ENTER}`],
  ['Cluster CIDR (pod network): (10.244.0.0/16)', ENTER],
  ['BIG-IP 1: management address', ENTER],
  ['BIG-IP 1: mode:', ENTER],
  ['BIG-IP 1: name: (bigip-1)', `f5-a${ENTER}`],
  ['f5-a: underlay self IP', `10.1.10.245${ENTER}`],
  ['f5-a: VTEP MAC', `00:0c:29:2e:db:2e${ENTER}`],
  ['f5-a: pod subnet to reserve: (10.244.255.0/24)', ENTER],
  ['f5-a: overlay self IP on the tunnel: (10.244.255.1)', ENTER],
  ['Does F5 Container Ingress Services (CIS) run in the cluster?', ENTER],
  ['Path of the kubeconfig', ENTER],
  ['Add another BIG-IP?', ENTER],
  ACCEPT_RANGE,
  [`Write ${FILE}?`, ENTER],
  DECLINE_APPLY,
];

const NEW_DOCUMENT = {
  apiVersion: 'flannel-bigip/v1',
  kind: 'Site',
  name: 'berlin',
  etcd: { endpoints: ['file:new.json'], api: 'auto', prefix: ETCD_PREFIX },
  network: {
    Network: '10.244.0.0/16',
    SubnetMin: '10.244.1.0',
    SubnetMax: '10.244.254.0',
    Backend: { Type: 'vxlan' },
  },
  bigips: [
    {
      name: 'f5-a',
      subnet: '10.244.255.0/24',
      publicIP: '10.1.10.245',
      vtepMAC: '00:0c:29:2e:db:2e',
      selfIP: '10.244.255.1',
    },
  ],
};

describe('init at a terminal', () => {
  it.each([100, 40])(
    'prompts, previews the file and writes it, in a terminal with %i columns',
    async (columns) => {
      const folder = temporaryFolder();

      const result = await runWithPromptsInProcess(['init'], folder, NEW_SITE, { columns });

      expect(result).toEndWith(0, {
        screen: ['Next: flannel-bigip diff   # preview the changes'],
      });
      expect(siteIn(folder)).toEqual(NEW_DOCUMENT);
      expect(result.screen.replaceAll('\r', '')).toContain(
        readFileSync(`${folder}/${FILE}`, 'utf8'),
      );
      expect(result.screen.replace(/\s+/g, ' ')).toContain(
        'create net tunnels tunnel fl-tunnel key 1 local-address 10.1.10.245 profile /Common/fl-vxlan',
      );
      expect(readdirSync(folder)).toEqual([FILE]);
    },
  );

  it.each([80, 60, 40])('wraps its prompts between words at %i columns', async (columns) => {
    const { screen } = await runWithPromptsInProcess(
      ['init'],
      temporaryFolder(),
      [
        ...NEW_SITE.slice(0, 7),
        ['f5-a: underlay self IP', `10.244.3.1${ENTER}`],
        ['is inside the pod network', `${CLEAR}10.1.10.245${ENTER}`],
        ...NEW_SITE.slice(8),
      ],
      { columns },
    );

    const words = screen.replace(/\s+/g, ' ');
    for (const text of [
      "f5-a: underlay self IP (the tunnel's local address): 10.1.10.245",
      '10.244.3.1 is inside the pod network 10.244.0.0/16',
      'f5-a: VTEP MAC (tmsh show net tunnels tunnel NAME all-properties): 00:0c:29:2e:db:2e',
      "(CIS) run in the cluster? Yes: CIS sends the nodes' MAC addresses to the BIG-IPs",
      'No: the commands apply and watch send those MAC addresses',
      'Allocation range for nodes: (10.244.1.0 to 10.244.254.0)',
      'Continue with apply? It shows the plan, and asks before it changes anything. (y/N)',
    ])
      expect(words).toContain(text);
  });

  it('suggests diff --tmsh for a BIG-IP without a management URL', async () => {
    const { screen } = await runWithPromptsInProcess(['init'], temporaryFolder(), [
      ...NEW_SITE.slice(0, 5),
      ['BIG-IP 1: mode:', `${UP}${ENTER}`],
      ['BIG-IP 1: name: (bigip-1)', ENTER],
      ["bigip-1: self IP in the nodes' network:", `10.1.10.245${ENTER}`],
      ['Add another BIG-IP?', ENTER],
      ACCEPT_RANGE,
      [`Write ${FILE}?`, ENTER],
    ]);

    expect(screen).toContain(
      'Next: ssh root@BIGIP-ADDRESS "tmsh -q list net route" | flannel-bigip diff --tmsh ',
    );
  });

  it.each([0, 4, 8, 14, 15])('writes no file after Ctrl-C at prompt %i', async (questionIndex) => {
    const folder = temporaryFolder();
    const [question = ''] = NEW_SITE[questionIndex] ?? [];
    expect(
      await runWithPromptsInProcess(['init'], folder, [
        ...NEW_SITE.slice(0, questionIndex),
        [question, INTERRUPT],
      ]),
    ).toEndWith(130, { screen: ['error: Interrupted at the prompt. Nothing was changed.'] });

    expect(readdirSync(folder)).toEqual([]);
  });

  it('prints a command that resumes with the entered values after Ctrl-C', async () => {
    const folder = temporaryFolder();
    const [question = ''] = NEW_SITE[15] ?? [];
    const { screen } = await runWithPromptsInProcess(['init'], folder, [
      ...NEW_SITE.slice(0, 15),
      [question, INTERRUPT],
    ]);
    const [, line = ''] =
      /resume with the values entered so far, run:\s+flannel-bigip (.*)/.exec(screen) ?? [];
    const words = line.trim().split(' ');
    const rest: PromptResponse[] = [
      ['Does F5 Container Ingress Services (CIS)', ENTER],
      ['Path of the kubeconfig', ENTER],
      [`Write ${FILE}?`, ENTER],
      DECLINE_APPLY,
    ];
    expect(await runWithPromptsInProcess(words, folder, rest)).toEndWith(0);
    expect(siteIn(folder)).toEqual(NEW_DOCUMENT);
  });

  it.each(['https://admin:Hunter2x@127.0.0.1:1', 'https://admin:Hunt,er2x@127.0.0.1:1'])(
    'does not repeat the password of --bigip %s in the resume command',
    async (address) => {
      const args = ['init', '--offline', '--endpoints', 'a', '--bigip', `${address},name=f5`];
      const result = await runWithPromptsInProcess(args, temporaryFolder(), [
        ['Site name:', `berlin${ENTER}`],
        ['Cluster CIDR', INTERRUPT],
      ]);

      expect(result).toEndWith(130, { screen: ['--name berlin', 'name=f5'] });
      expect(result.screen).not.toMatch(/Hunt|er2x/);
    },
  );

  it('explains why input is invalid, and accepts the correction', async () => {
    const folder = temporaryFolder();
    const invalidInputs: Readonly<Record<string, readonly [answer: string, objection: string]>> = {
      'etcd endpoints:': ['ftp://a', 'The endpoint ftp://a is not'],
      'Cluster CIDR (pod network): (10.244.0.0/16)': ['10.244.0.5/16', 'has host bits'],
      'f5-a: underlay self IP': ['10.244.3.1', 'is inside the pod network'],
      'f5-a: VTEP MAC': ['', 'A value is required.'],
      'f5-a: pod subnet to reserve: (10.244.255.0/24)': [
        '10.245.0.0/24',
        'is outside the pod network',
      ],
    };
    const corrected = NEW_SITE.flatMap(([question, keys]): PromptResponse[] => {
      const mistake = invalidInputs[question];
      if (mistake === undefined) return [[question, keys]];
      const [input, errorMessage] = mistake;
      return [
        [question, `${input}${ENTER}`],
        [errorMessage, `${CLEAR}${keys}`],
      ];
    });
    expect(await runWithPromptsInProcess(['init'], folder, corrected)).toEndWith(0);
    expect(siteIn(folder)).toEqual(NEW_DOCUMENT);
  });

  it('goes back to earlier prompts and remembers their values', async () => {
    const folder = temporaryFolder();
    expect(
      await runWithPromptsInProcess(['init'], folder, [
        ...NEW_SITE.slice(0, 3),
        ['Cluster CIDR (pod network): (10.244.0.0/16)', `<${ENTER}`],
        ['Site name: (berlin)', `<${ENTER}`],
        [`flannel's key prefix in etcd: (${ETCD_PREFIX})`, ENTER],
        ['Site name: (berlin)', ENTER],
        ...NEW_SITE.slice(3),
      ]),
    ).toEndWith(0);

    expect(siteIn(folder)).toEqual(NEW_DOCUMENT);
  });

  /** Answers every prompt, and then selects a line of the list of values. */
  const changeValue = (line: number, text: string): PromptResponse[] => [
    ...NEW_SITE.slice(0, -2),
    [`Write ${FILE}?`, `${DOWN}${ENTER}`],
    ['Which value do you want to change?', DOWN.repeat(line)],
    [`❯ ${text}`, ENTER],
  ];
  const [bigip] = NEW_DOCUMENT.bigips;

  it.each<[string, PromptResponse[], object]>([
    [
      'the site name',
      [...changeValue(2, 'Site name: berlin'), ['Site name: (berlin)', `potsdam${ENTER}`]],
      { name: 'potsdam' },
    ],
    [
      'a choice that makes a later prompt unnecessary',
      [...changeValue(13, 'Does F5 Container'), ['❯ Yes: CIS', `${DOWN}${ENTER}`]],
      { bigips: [{ ...bigip, cis: false }] },
    ],
    [
      'the subnet, and the self IP that depends on it',
      [
        ...changeValue(11, 'f5-a: pod subnet to reserve: 10.244.255.0/24'),
        ['f5-a: pod subnet to reserve: (10.244.255.0/24)', `10.244.254.0/24${ENTER}`],
        ['f5-a: overlay self IP on the tunnel: (10.244.254.1)', ENTER],
        ACCEPT_RANGE,
      ],
      {
        network: { ...NEW_DOCUMENT.network, SubnetMax: '10.244.253.0' },
        bigips: [{ ...bigip, subnet: '10.244.254.0/24', selfIP: '10.244.254.1' }],
      },
    ],
    [
      'a choice that was not asked for',
      [
        ...changeValue(5, 'Which BIG-IP do you want to add? A new BIG-IP'),
        ['None', `${DOWN}${ENTER}`],
        ACCEPT_RANGE,
      ],
      { network: { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } }, bigips: undefined },
    ],
  ])('asks only for %s after "change a value"', async (_, exchanges, changes) => {
    const folder = temporaryFolder();
    expect(
      await runWithPromptsInProcess(['init'], folder, [...exchanges, ...NEW_SITE.slice(-2)]),
    ).toEndWith(0);

    expect(siteIn(folder)).toEqual({ ...NEW_DOCUMENT, ...changes });
  });

  it('includes the later values in the resume command after Ctrl-C during a change', async () => {
    expect(
      await runWithPromptsInProcess(['init'], temporaryFolder(), [
        ...changeValue(2, 'Site name: berlin'),
        ['Site name: (berlin)', INTERRUPT],
      ]),
    ).toEndWith(130, { screen: ['--name berlin', 'vtepMAC=00:0c:29:2e:db:2e'] });
  });

  it('prompts for the value of a flag that no longer fits after a change', async () => {
    const folder = temporaryFolder();
    const entry = 'name=f5,publicIP=10.1.10.245,vtepMAC=00:0c:29:2e:db:2e,selfIP=10.244.255.9';
    const args = `init --offline --endpoints a --name a --network 10.244.0.0/16 --without-cis --bigip ${entry}`;
    await runWithPromptsInProcess(args.split(' '), folder, [
      ['pod subnet to reserve:', ENTER],
      ACCEPT_RANGE,
      [`Write ${FILE}?`, `${DOWN}${ENTER}`],
      ['Which value do you want to change?', DOWN],
      ['❯ f5: pod subnet to reserve', ENTER],
      ['(10.244.255.0/24)', `10.244.254.0/24${ENTER}`],
      ["warning: The self IP 10.244.255.9 is outside the BIG-IP's subnet", ''],
      ['overlay self IP on the tunnel: (10.244.254.1)', ENTER],
      ...NEW_SITE.slice(-3),
    ]);

    expect(siteIn(folder).bigips).toMatchObject([{ selfIP: '10.244.254.1' }]);
  });

  it('says that the file was written after Ctrl-C at the offer to apply it', async () => {
    const folder = temporaryFolder();
    expect(
      await runWithPromptsInProcess(['init'], folder, [
        ...NEW_SITE.slice(0, -1),
        ['Continue with apply?', INTERRUPT],
      ]),
    ).toEndWith(130, { screen: [`${FILE} was written, but not applied.`] });

    expect(readdirSync(folder)).toEqual([FILE]);
  });

  it('does not prompt for the MAC if a management address is given', async () => {
    const folder = temporaryFolder();
    const [port] = await freePorts(1);
    const url = `https://127.0.0.1:${port}`;

    await runWithPromptsInProcess(['init'], folder, [
      ...NEW_SITE.slice(0, 4),
      ['BIG-IP 1: management address', `127.0.0.1:${port}/mgmt${ENTER}`],
      ['Use a URL such as https://10.1.1.245', `${CLEAR}127.0.0.1:${port}${ENTER}`],
      [`No BIG-IP responds at ${url}. Press Enter again to use this value anyway.`, ENTER],
      ['BIG-IP 1: mode:', `${DOWN}${ENTER}`],
      ...NEW_SITE.slice(6, 8),
      ...NEW_SITE.slice(9),
    ]);

    expect(siteIn(folder).bigips).toEqual([{ ...bigip, vtepMAC: undefined, management: { url } }]);
  });
});

describe('init at a terminal, for a file that exists', () => {
  const before = NEW_SITE.slice(0, -2);
  const existingSitePrompt = `${FILE} already defines the site site-a, with bigip-1.`;
  const replaceResponse: PromptResponse = [existingSitePrompt, `${DOWN}${ENTER}`];

  it('leaves the file unchanged after Ctrl-C', async () => {
    const folder = temporaryFolder({ [FILE]: DEFAULT_SITE_YAML });
    expect(
      await runWithPromptsInProcess(['init'], folder, [
        replaceResponse,
        ...before,
        [`Replace ${FILE}?`, INTERRUPT],
      ]),
    ).toEndWith(130);

    expect(readdirSync(folder)).toEqual([FILE]);
    expect(readFileSync(`${folder}/${FILE}`, 'utf8')).toBe(DEFAULT_SITE_YAML);
  });

  it('replaces a binary file', async () => {
    const folder = temporaryFolder();
    writeFileSync(`${folder}/${FILE}`, Buffer.from([0xff, 0xfe, 0x41]));
    expect(
      await runWithPromptsInProcess(['init'], folder, [
        ...before,
        [`Replace ${FILE}?`, ENTER],
        DECLINE_APPLY,
      ]),
    ).toEndWith(0);
    expect(siteIn(folder)).toEqual(NEW_DOCUMENT);
  });

  it('replaces the file after confirmation, and keeps a backup', async () => {
    const folder = temporaryFolder({ [FILE]: DEFAULT_SITE_YAML });
    expect(
      await runWithPromptsInProcess(['init'], folder, [
        replaceResponse,
        ...before,
        [`The new file omits bigip-1, which the current ${FILE} declares`, ''],
        [`Replace ${FILE}?`, ENTER],
        DECLINE_APPLY,
      ]),
    ).toEndWith(0);

    expect(siteIn(folder)).toEqual(NEW_DOCUMENT);
    expect(readFileSync(`${folder}/${FILE}.old`, 'utf8')).toBe(DEFAULT_SITE_YAML);
  });
});

describe('init at a terminal, extending a site file', () => {
  const existingSitePrompt = `${FILE} already defines the site site-a, with bigip-1.`;
  const second: readonly PromptResponse[] = [
    [existingSitePrompt, ENTER],
    ['BIG-IP 2: management address', ENTER],
    ['BIG-IP 2: mode:', ENTER],
    ['BIG-IP 2: name: (bigip-2)', ENTER],
    ['bigip-2: underlay self IP', `10.1.10.245${ENTER}`],
    ['10.1.10.245 is', `${CLEAR}10.1.10.246${ENTER}`],
    ['bigip-2: VTEP MAC', `00:0c:29:2e:db:3e${ENTER}`],
    ['bigip-2: pod subnet to reserve: (10.244.255.0/24)', `10.244.99.0/24${ENTER}`],
    ['bigip-2: overlay self IP on the tunnel: (10.244.99.10)', ENTER],
    ['Path of the kubeconfig', ENTER],
    ['Add another BIG-IP?', ENTER],
    ACCEPT_RANGE,
  ];
  const file = `# of the Berlin team\n${DEFAULT_SITE_YAML}etcd: { endpoints: ["file:store.json"] }\n`;

  it.each([true, false])(
    'warns that apply will not narrow the range in etcd only if manageConfig is false (%s)',
    async (manageConfig) => {
      const text = file.replace('"file:store.json"]', `$&, manageConfig: ${manageConfig}`);
      const { code, screen } = await runWithPromptsInProcess(
        ['init'],
        temporaryFolder({ [FILE]: text }),
        [...second, [`Write these changes to ${FILE}?`, ENTER], DECLINE_APPLY],
      );
      expect(code).toBe(0);
      expect(screen.includes('etcd.manageConfig is false')).toBe(!manageConfig);
    },
  );

  it('adds a BIG-IP, narrows the allocation range, and preserves the rest of the file', async () => {
    const folder = temporaryFolder({ [FILE]: file });
    expect(
      await runWithPromptsInProcess(['init'], folder, [
        ...second,
        ['+  - name: bigip-2', ''],
        [`Write these changes to ${FILE}?`, ENTER],
        DECLINE_APPLY,
      ]),
    ).toEndWith(0);

    const added = `  - name: bigip-2
    subnet: 10.244.99.0/24
    publicIP: 10.1.10.246
    vtepMAC: 00:0c:29:2e:db:3e
    selfIP: 10.244.99.10
`;
    const expected = file
      .replace('SubnetMax: 10.244.99.0', 'SubnetMax: 10.244.98.0')
      .replace('etcd:', `${added}etcd:`);
    expect(readdirSync(folder)).toEqual([FILE]);
    expect(readFileSync(`${folder}/${FILE}`, 'utf8')).toBe(expected);
  });

  it("offers only the new BIG-IP's values if the change is declined", async () => {
    expect(
      await runWithPromptsInProcess(['init'], temporaryFolder({ [FILE]: file }), [
        ...second,
        [`Write these changes to ${FILE}?`, `${DOWN}${ENTER}`],
        ['Which value do you want to change? ❯ BIG-IP 2: management address', INTERRUPT],
      ]),
    ).toEndWith(130);
  });

  it('starts a new site file if flags describe a site', async () => {
    expect(
      await runWithPromptsInProcess(['init', '--name', 'b'], temporaryFolder({ [FILE]: file }), [
        ['etcd endpoints:', INTERRUPT],
      ]),
    ).toEndWith(130);
  });
});

describe('init at a terminal, for a running cluster', () => {
  /** Creates a store with one node, and one reservation inside the default allocation range. */
  function liveFolder(): string {
    const keys = {
      config: '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}',
      'subnets/10.244.100.0-24': LEASE_VALUE,
    };
    const node = { 'subnets/10.244.23.0-24': nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44') };
    return temporaryFolder({ 'store.json': storeWith(keys, node) });
  }
  const args = ['init', '--endpoints', 'file:store.json', '--name', 'site-a'];
  const network = 'Cluster CIDR (pod network): (10.244.0.0/16)';

  it('offers the existing config and BIG-IP, and a range that includes the running node', async () => {
    const folder = liveFolder();
    expect(
      await runWithPromptsInProcess(args, folder, [
        [
          'The network config in etcd is {"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}',
          '',
        ],
        ['❯ The lease for 10.244.100.0/24 (IP 10.1.10.245, MAC 00:0c:29:2e:db:2e)', ENTER],
        ['BIG-IP 1: management address', ENTER],
        ['BIG-IP 1: name:', ENTER],
        ['bigip-1: overlay self IP', `10.244.100.10${ENTER}`],
        ['Does F5 Container Ingress Services (CIS)', ENTER],
        ['Path of the kubeconfig', ENTER],
        ['Add another BIG-IP?', ENTER],
        ACCEPT_RANGE,
        [`Write ${FILE}?`, ENTER],
        DECLINE_APPLY,
      ]),
    ).toEndWith(0);

    const { network: drafted, bigips } = siteIn(folder);
    expect(drafted.SubnetMin).toBe('10.244.1.0');
    expect(drafted.SubnetMax).toBe('10.244.99.0');
    expect(bigips).toEqual([
      {
        name: 'bigip-1',
        subnet: '10.244.100.0/24',
        publicIP: '10.1.10.245',
        vtepMAC: '00:0c:29:2e:db:2e',
        selfIP: '10.244.100.10',
      },
    ]);
  });

  it('offers the config from etcd after a wrong prefix is corrected', async () => {
    const config = '{"Network":"172.30.0.0/16","Backend":{"Type":"vxlan"}}';
    const store = storeWith({ config }).replace(ETCD_PREFIX, '/atomic.io/network');
    const folder = temporaryFolder({ 'store.json': store });
    expect(
      await runWithPromptsInProcess(args, folder, [
        [`flannel's key prefix in etcd: (${ETCD_PREFIX})`, ENTER],
        [network, ENTER],
        ['BIG-IP 1: management address', `<${ENTER}`],
        [network, `<${ENTER}`],
        [`flannel's key prefix in etcd: (${ETCD_PREFIX})`, `/atomic.io/network${ENTER}`],
        ['Cluster CIDR (pod network): (172.30.0.0/16)', INTERRUPT],
      ]),
    ).toEndWith(130);
  });

  it('warns at the prompt if a CIDR would disrupt running nodes', async () => {
    const folder = liveFolder();
    expect(
      await runWithPromptsInProcess([...args, '--without-bigip'], folder, [
        [`Write ${FILE}?`, `${DOWN}${ENTER}`],
        ['❯ Cluster CIDR (pod network): 10.244.0.0/16', ENTER],
        [network, `10.9.0.0/16${ENTER}`],
        ['1 running node would get a different subnet', ''],
        ['Press Enter again to use this value anyway.', ENTER],
        ACCEPT_RANGE,
        ['Network: 10.9.0.0/16', ''],
        [`Write ${FILE}?`, INTERRUPT],
      ]),
    ).toEndWith(130);
  });

  it('rejects VXLAN mode at its prompt if the backend is not vxlan', async () => {
    const config = '{"Network":"10.244.0.0/16","Backend":{"Type":"host-gw"}}';
    const folder = temporaryFolder({ 'store.json': storeWith({ config }) });
    const error = "VXLAN mode requires flannel's vxlan backend, but the backend is host-gw.";
    expect(
      await runWithPromptsInProcess([...args, '--bigip', 'mode=vxlan'], folder, [
        [`warning: ${error}`, ''],
        ['❯ Static routes', `${DOWN}${ENTER}`],
        [`error: ${error}`, ''],
        ['❯ Static routes', ENTER],
        ['BIG-IP 1: name:', INTERRUPT],
      ]),
    ).toEndWith(130);
  });

  it('does not ask for the subnet that the lease of a BIG-IP reserves', async () => {
    const entry = 'name=f5,publicIP=10.1.10.245,vtepMAC=00:0c:29:2e:db:2e';
    expect(
      await runWithPromptsInProcess([...args, '--bigip', entry], liveFolder(), [
        ["The BIG-IP's lease in etcd reserves 10.244.100.0/24.", ''],
        ['f5: overlay self IP', INTERRUPT],
      ]),
    ).toEndWith(130);
  });

  it('rejects the IP, MAC and subnet of a running node', async () => {
    expect(
      await runWithPromptsInProcess(args, liveFolder(), [
        ['Which BIG-IP do you want to add?', `${DOWN}${ENTER}`],
        ['BIG-IP 1: management address', ENTER],
        ['mode:', ENTER],
        ['BIG-IP 1: name:', ENTER],
        ['bigip-1: underlay self IP', `10.1.10.151${ENTER}`],
        [
          'has the same public IP as the node with lease 10.244.23.0-24',
          `${CLEAR}10.1.10.9${ENTER}`,
        ],
        ['bigip-1: VTEP MAC', `5a:7d:2e:91:0c:44${ENTER}`],
        [
          'has the same VTEP MAC, 5a:7d:2e:91:0c:44, as the node with lease 10.244.23.0-24',
          `${CLEAR}00:0c:29:2e:db:99${ENTER}`,
        ],
        ['bigip-1: pod subnet', `10.244.23.0/24${ENTER}`],
        ['is already in use by the node with lease 10.244.23.0-24 (10.1.10.151)', INTERRUPT],
      ]),
    ).toEndWith(130);
  });
});

describe('init at a terminal, with a real etcd', () => {
  const tls = getTestCertificates();
  const dualApiEtcd = useEtcd({ v2: true });
  const plain = useEtcd();
  const secure = useEtcd({ tls });

  it('asks for the etcd API if both v2 and v3 have flannel keys', async () => {
    await createEtcdTestClient(dualApiEtcd, 'v2').put('/both/config', CONFIG_VALUE);
    await createEtcdTestClient(dualApiEtcd, 'v3').put(
      '/both/config',
      '{"Network":"10.9.0.0/16","Backend":{"Type":"vxlan"}}',
    );
    const folder = temporaryFolder();
    const args = [
      'init',
      '--endpoints',
      dualApiEtcd.endpoints.join(),
      '--prefix',
      '/both',
      '--name',
      'a',
    ];

    await runWithPromptsInProcess([...args, '--without-bigip'], folder, [
      [
        'v3 (flannel 0.18 and later): has a network config, 0 node leases, 0 leases without TTL',
        DOWN,
      ],
      [
        '❯ v2 (flannel up to 0.17): has a network config, 0 node leases, 0 leases without TTL',
        ENTER,
      ],
      [`Write ${FILE}?`, ENTER],
      DECLINE_APPLY,
    ]);

    const { etcd, network } = siteIn(folder);
    expect({ api: etcd.api, network }).toEqual({ api: 'v2', network: JSON.parse(CONFIG_VALUE) });
  });

  it('says why it needs --etcd-api if v3 has copies of the leases without TTL', async () => {
    const lease = nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44');
    for (const [api, ttl] of [
      ['v2', 3600],
      ['v3', undefined],
    ] as const) {
      const store = createEtcdTestClient(dualApiEtcd, api);
      await store.put('/copied/config', CONFIG_VALUE);
      await store.put('/copied/subnets/10.244.23.0-24', lease, ttl);
    }
    const cwd = temporaryFolder();
    const args = [
      'init',
      '--from-live',
      '--endpoints',
      dualApiEtcd.endpoints.join(),
      '--prefix',
      '/copied',
    ];

    const refused = await runCliFast([...args, '--yes'], { cwd });
    expect(refused).toEndWith(64, {
      stderr: [
        "Both of etcd's stores, v2 and v3, have flannel keys",
        'Only v2 has node leases with a TTL, so --etcd-api v2 is probably right',
      ],
    });
    expect(refused.stderr).not.toContain('is a BIG-IP');
    expect(await runCliFast([...args, '--yes', '--etcd-api', 'v2'], { cwd })).toEndWith(0);
    await runWithPromptsInProcess(args, temporaryFolder(), [
      ['etcdctl migrate', ''],
      ['v3 (flannel 0.18 and later): has a network config, 0 node leases, 1 lease without TTL', ''],
      ['❯ v2 (flannel up to 0.17): has a network config, 1 node lease', INTERRUPT],
    ]);
  });

  it('asks for the etcd API if neither has flannel keys, and defaults to v3', async () => {
    const folder = temporaryFolder();
    const connectionArgs = ['--endpoints', dualApiEtcd.endpoints.join(), '--prefix', '/unused'];

    await runWithPromptsInProcess(
      ['init', ...connectionArgs, '--name', 'a', '--network', '10.244.0.0/16', '--without-bigip'],
      folder,
      [
        ['Which etcd API version does flanneld use?', ENTER],
        ACCEPT_RANGE,
        [`Write ${FILE}?`, ENTER],
        DECLINE_APPLY,
      ],
    );

    expect(siteIn(folder).etcd.api).toBe('v3');
  });

  it('tries another endpoint after one that fails', async () => {
    const [port] = await freePorts(1);
    expect(
      await runWithPromptsInProcess(['init'], temporaryFolder(), [
        ['etcd endpoints:', `127.0.0.1:${port}${ENTER}`],
        [`Cannot connect to etcd at 127.0.0.1:${port}: the connection was refused`, ''],
        ['No, try another endpoint', ENTER],
        [`etcd endpoints: (127.0.0.1:${port})`, `${plain.endpoints[0]}${ENTER}`],
        ['etcd has no flannel keys under', INTERRUPT],
      ]),
    ).toEndWith(130);
  });

  it('retries an endpoint without a scheme over HTTPS, and prompts for the certificates', async () => {
    const folder = temporaryFolder();
    const address = secure.endpoints[0]?.replace('https://', '') ?? '';
    const { ca, client } = tls;

    await runWithPromptsInProcess(
      ['init', '--name', 'a', '--network', '10.244.0.0/16', '--without-bigip'],
      folder,
      [
        ['etcd endpoints:', `${address}${ENTER}`],
        ['etcd CA certificate file', `missing.pem${ENTER}`],
        ['missing.pem does not exist', `${CLEAR}${ca}${ENTER}`],
        ['etcd client certificate file', `${client.cert}${ENTER}`],
        ['etcd client key file', `${client.key}${ENTER}`],
        ["flannel's key prefix in etcd:", ENTER],
        ACCEPT_RANGE,
        [`Write ${FILE}?`, ENTER],
        DECLINE_APPLY,
      ],
    );

    expect(siteIn(folder).etcd).toEqual({
      endpoints: [`https://${address}`],
      api: 'v3',
      prefix: ETCD_PREFIX,
      ca,
      cert: client.cert,
      key: client.key,
    });
  });

  it('skips a certificate after Enter, and requires the key of an entered certificate', async () => {
    const result = await runWithPromptsInProcess(
      ['init', '--endpoints', secure.endpoints.join()],
      temporaryFolder(),
      [
        ['etcd CA certificate file (Enter: skip):', ENTER],
        ['No, try another endpoint', ENTER],
        ['etcd endpoints:', `${secure.endpoints[0]}${ENTER}`],
        ['etcd CA certificate file', `${tls.ca}${ENTER}`],
        ['etcd client certificate file', `${tls.client.cert}${ENTER}`],
        ['etcd client key file:', ENTER],
        ["Enter the path of the client certificate's key.", INTERRUPT],
      ],
    );

    expect(result).toEndWith(130);
    expect(result.screen).not.toContain('is a folder');
  });

  it('accepts ~ at the prompts for certificates, and writes it to the site file', async () => {
    const folder = temporaryFolder();
    const HOME = temporaryFolder({
      'ca.pem': readFileSync(tls.ca, 'utf8'),
      'cert.pem': readFileSync(tls.client.cert, 'utf8'),
      'key.pem': readFileSync(tls.client.key, 'utf8'),
    });

    await runWithPromptsInProcess(
      ['init', '--name', 'a', '--network', '10.244.0.0/16', '--without-bigip'],
      folder,
      [
        ['etcd endpoints:', `${secure.endpoints[0]}${ENTER}`],
        ['etcd CA certificate file', `~/ca.pem${ENTER}`],
        ['etcd client certificate file', `~/cert.pem${ENTER}`],
        ['etcd client key file', `~/key.pem${ENTER}`],
        ["flannel's key prefix in etcd:", ENTER],
        ACCEPT_RANGE,
        [`Write ${FILE}?`, ENTER],
        DECLINE_APPLY,
      ],
      { env: { HOME } },
    );

    expect(siteIn(folder).etcd).toMatchObject({
      ca: '~/ca.pem',
      cert: '~/cert.pem',
      key: '~/key.pem',
    });
  });
});
