// `doctor` without a site file, on the recordings of Container Ingress Services (CIS) in test/data/cis.
import { readRepositoryFile } from './parts.mjs';

const CLUSTER_FLAG = '--kubeconfig kubeconfig';
const FLAGS = `--bigip <bigip-1>,ca=ca.pem ${CLUSTER_FLAG}`;

const POOL = '/k8s/Shared/web_ui_80_shop_shop_example_test';

const WORKER_ROUTES = [1, 2].map((number) => ({
  name: `worker-${number}`,
  network: `10.244.${number}.0/24`,
  gw: `192.0.2.1${number}`,
}));

/** A resource that is not published is only a warning, so `doctor` exits with status 0 for all of these. */
const RECORDINGS = [
  'ok-as3-configmap',
  'ok-ingress',
  'ok-loadbalancer',
  'ok-route-nextgen',
  'ok-ts-udp',
  'ok-vs-ab',
  'ok-vs-nodeport',
  'ok-vs-tls-passthrough',
  'bad-as3-422',
  'bad-ingress-wrong-class',
  'bad-missing-service',
  'bad-missing-tlsprofile',
  'later-address-taken',
  'later-cis-stopped',
];

const readCisData = (name) => JSON.parse(readRepositoryFile(`test/data/cis/${name}.json`));

function buildRecordedSite(recording, { bigipOptions, clusterFields } = {}) {
  const { objects, acceptedTenants, logLines } = readCisData(`recordings/${recording}`);
  const allObjects = [...readCisData('common-objects'), ...objects];
  return {
    files: {
      'cluster.json': JSON.stringify({ apiVersion: 'v1', kind: 'List', items: allObjects }),
    },
    bigips: [
      {
        options: { underlay: '192.0.2.5/24', ...bigipOptions },
        objects: { 'net/route': WORKER_ROUTES },
        tenants: acceptedTenants,
      },
    ],
    cluster: { objects: allObjects, cisLog: logLines, ...clusterFields },
  };
}

const buildMonitoredPool = (...states) => ({
  pools: {
    [POOL]: states.map((state, index) => ({
      address: `10.244.${index + 1}.10`,
      port: 8080,
      state,
    })),
  },
});

const buildRestrictedScenario = (name, restrictions, status = 0) => ({
  name: `doctor-denied-${name}`,
  ...buildRecordedSite('ok-vs-one-path', restrictions),
  steps: [{ run: `doctor ${FLAGS}`, status }],
});

const denyOnBigip = (restrictions) => ({ bigipOptions: { role: 'manager', restrictions } });
const denyInCluster = (...deniedPaths) => ({ clusterFields: { deniedPaths } });

export const DOCTOR_SCENARIOS = [
  {
    name: 'doctor-healthy',
    ...buildRecordedSite('ok-vs-one-path'),
    steps: [
      { change: { bigips: [buildMonitoredPool('up', 'up')] } },
      `doctor ${FLAGS}`,
      `doctor ${FLAGS} --verbose`,
      `doctor ${FLAGS} --only bigip-pools`,
      `doctor ${CLUSTER_FLAG} --only cis`,
      'doctor --bigip <bigip-1>,ca=ca.pem --node-list cluster.json',
      `doctor trace http://shop.example.test/ ${FLAGS}`,
      `doctor trace shop/web-ui ${FLAGS} -o json`,
      `doctor bundle case.tar.gz ${FLAGS}`,
      'doctor --from case.tar.gz',
    ],
  },
  {
    name: 'doctor-missing-route',
    ...buildRecordedSite('ok-vs-one-path'),
    steps: [
      {
        change: {
          bigips: [
            { deletedPaths: ['net/route/~Common~worker-2'], ...buildMonitoredPool('up', 'down') },
          ],
        },
      },
      { run: `doctor ${FLAGS}`, status: 2 },
      { run: `doctor trace shop/web-ui ${FLAGS}`, status: 2 },
      `doctor bundle case.tar.gz ${FLAGS}`,
      { run: 'doctor --from case.tar.gz -o json', status: 2 },
      { run: 'doctor trace shop/web-ui --from case.tar.gz', status: 2 },
    ],
  },
  ...RECORDINGS.map((recording, index) => ({
    name: `doctor-cis-${recording}`,
    ...buildRecordedSite(recording),
    // Alternating the formats covers both at half the cost.
    steps: [`doctor ${FLAGS} -o ${index % 2 === 0 ? 'text' : 'json'}`],
  })),
  {
    name: 'doctor-cis-bad-clusterip-in-nodeport',
    ...buildRecordedSite('bad-clusterip-in-nodeport'),
    steps: [{ run: `doctor ${FLAGS}`, status: 2 }],
  },
  buildRestrictedScenario('all-but-nodes', { clusterFields: { user: 'reader' } }),
  buildRestrictedScenario('nodes', denyInCluster('/api/v1/nodes'), 1),
  buildRestrictedScenario(
    'endpoint-slices',
    denyInCluster('/apis/discovery.k8s.io/v1/endpointslices'),
  ),
  buildRestrictedScenario('cis-resources', denyInCluster('/apis/cis.f5.com/v1/virtualservers')),
  buildRestrictedScenario('pools', denyOnBigip({ deniedPaths: ['ltm/pool'] }), 2),
  buildRestrictedScenario('virtual-servers', denyOnBigip({ deniedPaths: ['ltm/virtual'] })),
  buildRestrictedScenario('partition', denyOnBigip({ partitions: [] }), 2),
];
