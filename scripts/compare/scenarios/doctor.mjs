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

const EXIT_STATUS_BY_RECORDING = {
  'ok-as3-configmap': 0,
  'ok-ingress': 0,
  'ok-loadbalancer': 0,
  'ok-route-nextgen': 0,
  'ok-ts-udp': 0,
  'ok-vs-ab': 0,
  'ok-vs-nodeport': 0,
  'ok-vs-tls-passthrough': 0,
  'bad-as3-422': 2,
  'bad-clusterip-in-nodeport': 2,
  'bad-ingress-wrong-class': 2,
  'bad-missing-service': 2,
  'bad-missing-tlsprofile': 2,
  'later-address-taken': 2,
  'later-cis-stopped': 2,
};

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
  ...Object.entries(EXIT_STATUS_BY_RECORDING).map(([recording, status], index) => ({
    name: `doctor-cis-${recording}`,
    ...buildRecordedSite(recording),
    // Alternating the formats covers both at half the cost.
    steps: [{ run: `doctor ${FLAGS} -o ${index % 2 === 0 ? 'text' : 'json'}`, status }],
  })),
  buildRestrictedScenario('all-but-nodes', { clusterFields: { user: 'reader' } }),
  buildRestrictedScenario('nodes', denyInCluster('/api/v1/nodes'), 1),
  buildRestrictedScenario(
    'endpoint-slices',
    denyInCluster('/apis/discovery.k8s.io/v1/endpointslices'),
  ),
  buildRestrictedScenario('cis-resources', denyInCluster('/apis/cis.f5.com/v1/virtualservers')),
  buildRestrictedScenario('pools', denyOnBigip({ deniedPaths: ['ltm/pool'] })),
  buildRestrictedScenario('virtual-servers', denyOnBigip({ deniedPaths: ['ltm/virtual'] })),
  buildRestrictedScenario('partition', denyOnBigip({ partitions: [] })),
];
