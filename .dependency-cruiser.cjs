// The layer rules of docs/architecture.md. A folder may import only from the layers below its own.
const LAYERS = [
  ['cli'],
  ['commands'],
  ['watch', 'wizard', 'probes'],
  ['engine'],
  ['providers'],
  ['output', 'files'],
  ['doctor'],
  ['init', 'list'],
  ['validate'],
  ['plan'],
  ['traffic'],
  ['cis'],
  ['leases'],
  ['site'],
  ['cni'],
  ['model'],
  ['flannel'],
  ['net', 'syntax'],
  ['util'],
];

const PROVIDERS = ['bigip', 'etcd', 'kubernetes', 'host'];

/** The layers from `doctor` downwards make decisions, and do no I/O. */
const PURE_FOLDERS = LAYERS.slice(LAYERS.findIndex(([name]) => name === 'doctor')).flat();

const layerRules = LAYERS.flatMap((layer, index) =>
  layer.map((folder) => {
    const allowed = [folder, 'generated', ...LAYERS.slice(index + 1).flat()];
    return {
      name: `${folder}-imports-only-lower-layers`,
      severity: 'error',
      from: { path: `^src/${folder}/` },
      to: { path: '^src/', pathNot: `^src/(${allowed.join('|')})/` },
    };
  }),
);

const providerRules = PROVIDERS.map((provider) => ({
  name: `${provider}-provider-imports-no-other-provider-and-no-output`,
  severity: 'error',
  from: { path: `^src/providers/${provider}/` },
  to: { path: '^src/(providers|output)/', pathNot: `^src/providers/${provider}/` },
}));

module.exports = {
  forbidden: [
    { name: 'no-cycles', severity: 'error', from: {}, to: { circular: true } },
    ...layerRules,
    ...providerRules,
    {
      name: 'decisions-do-no-io',
      severity: 'error',
      from: { path: `^src/(${PURE_FOLDERS.join('|')})/` },
      to: { dependencyTypes: ['core'] },
    },
    {
      name: 'only-start-imports-the-system-clock',
      severity: 'error',
      from: { path: '^src/(?!start\\.ts$)' },
      to: { path: '^src/system-clock\\.ts$' },
    },
    {
      name: 'only-output-uses-colour',
      severity: 'error',
      from: { path: '^src/(?!output/)' },
      to: { path: 'node_modules/chalk/' },
    },
  ],
  options: {
    tsConfig: { fileName: 'tsconfig.json' },
    tsPreCompilationDeps: true,
    doNotFollow: { path: 'node_modules' },
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'node'] },
  },
};
