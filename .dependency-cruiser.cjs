// The import rules of docs/development/architecture.md. test/package/import-rules.test.ts violates each of them.

/** For each parent folder, its subfolders from top to bottom. A subfolder imports only from the rows below its own. */
const LAYERS = {
  src: [['cli'], ['commands'], ['engine'], ['providers'], ['io'], ['core'], ['util']],
  'src/providers': [['bigip', 'etcd', 'kubernetes', 'host'], ['tls']],
  'src/io': [['command-line'], ['output', 'files'], ['process']],
  'src/core': [
    ['validate'],
    ['plan'],
    ['traffic'],
    ['ingress'],
    ['cis'],
    ['cluster'],
    ['leases'],
    ['site'],
    ['allocation'],
    ['cni'],
    ['model'],
    ['flannel'],
  ],
};

/** The only commands that each of these commands may import. */
const COMMAND_USES = { watch: ['doctor'], doctor: ['init'], add: ['init'], diff: ['add'] };

/** The only libraries that pure code may import. None of them does I/O. */
const PURE_LIBRARIES = ['ajv', 'dequal', 'ip-num', 'jsonc-parser', 'unbash', 'yaml'];

const COMMAND = '^src/commands/[^/]+';
const PURE_CODE = `^src/(core|util)/|${COMMAND}/pure/`;
/** The files of a command that do its work. The others, directly in its folder, handle its command line. */
const COMMAND_WORK = [
  `${COMMAND}/[^/]+/`,
  `${COMMAND}/[^/]*job\\.ts$`,
  '^src/commands/watch/(?!command\\.ts$)',
  '^src/commands/(diff/save-plan|restore/restore-files)\\.ts$',
];
const GENERATED = '^src/generated/';

const forbid = (name, from, to) => ({ name, severity: 'error', from, to });

const layerRules = Object.entries(LAYERS).flatMap(([parent, rows]) =>
  rows.flatMap((row, index) => {
    const lowerFolders = rows.slice(index + 1).flat();
    return row.map((folder) =>
      forbid(
        'imports-only-lower-layers',
        { path: `^${parent}/${folder}/` },
        {
          path: `^${parent}/`,
          pathNot: [`^${parent}/(${[folder, ...lowerFolders].join('|')})/`, GENERATED],
        },
      ),
    );
  }),
);

/** Code that has no place in `LAYERS` or among the parts of a command, and to which the rules for those would not apply. */
const UNLISTED_CODE = {
  path: [
    ...Object.entries(LAYERS).map(([parent, rows]) => `^${parent}/(?!(${rows.flat().join('|')})/)`),
    `${COMMAND}/(?!(jobs|probes|wizard|output|files|pure)/)[^/]+/`,
  ],
  pathNot: [
    GENERATED,
    '^src/(start|system-clock)\\.ts$',
    '^src/commands/(watch|apply/saved-plans)/',
  ],
};

const commandRules = [
  forbid(
    'command-uses-only-listed-commands',
    {
      path: '^src/commands/([^/]+)/',
      pathNot: `^src/commands/(${Object.keys(COMMAND_USES).join('|')})/`,
    },
    { path: `${COMMAND}/`, pathNot: '^src/commands/$1/' },
  ),
  ...Object.entries(COMMAND_USES).map(([command, usedCommands]) =>
    forbid(
      'command-uses-only-listed-commands',
      { path: `^src/commands/${command}/` },
      { path: `${COMMAND}/`, pathNot: `^src/commands/(${[command, ...usedCommands].join('|')})/` },
    ),
  ),
  forbid(
    'only-the-index-imports-a-command-definition',
    { pathNot: '^src/commands/index\\.ts$' },
    { path: `${COMMAND}/command\\.ts$` },
  ),
  forbid(
    'shared-command-files-import-no-command',
    { path: '^src/commands/(?!index\\.ts$)[^/]+$' },
    { path: `${COMMAND}/` },
  ),
  forbid(
    'watch-uses-only-the-diagnosis-and-its-output',
    { path: '^src/commands/watch/' },
    { path: '^src/commands/doctor/', pathNot: '^src/commands/doctor/(pure|output)/' },
  ),
];

/** The rules for the subfolders of a command, which repeat the layers below `commands/`. */
const commandPartRules = [
  forbid(
    'pure-part-imports-only-pure-code',
    { path: `${COMMAND}/pure/` },
    { path: '^src/', pathNot: [PURE_CODE, GENERATED] },
  ),
  ...['output', 'files'].map((part) =>
    forbid(
      'output-and-files-import-only-their-kind-and-pure-code',
      { path: `${COMMAND}/${part}/` },
      { path: '^src/', pathNot: [`${COMMAND}/${part}/`, `^src/io/${part}/`, PURE_CODE, GENERATED] },
    ),
  ),
  forbid(
    'probes-and-wizard-import-only-lower-parts',
    { path: `${COMMAND}/(probes|wizard)/` },
    { path: '^src/commands/', pathNot: `${COMMAND}/($1|output|files|pure)/` },
  ),
  forbid(
    'work-imports-no-command-line-code',
    { path: COMMAND_WORK },
    { path: ['^src/commands/[^/]+$', `${COMMAND}/[^/]+$`], pathNot: COMMAND_WORK },
  ),
  forbid(
    'only-command-definitions-read-flags',
    { path: ['^src/engine/(?!connect/)', '^src/providers/', ...COMMAND_WORK] },
    { path: '^src/(engine/connect|io/command-line)/' },
  ),
];

module.exports = {
  forbidden: [
    forbid('no-cycles', {}, { circular: true }),
    ...layerRules,
    forbid('every-folder-has-a-layer', UNLISTED_CODE, {}),
    forbid('every-folder-has-a-layer', {}, UNLISTED_CODE),
    ...commandRules,
    ...commandPartRules,
    forbid('providers-print-nothing', { path: '^src/providers/' }, { path: '^src/io/output/' }),
    forbid(
      'net-and-syntax-stand-above-other-utilities',
      { path: '^src/util/([^/]+)' },
      { path: '^src/util/(net|syntax)/', pathNot: '^src/util/$1/' },
    ),
    forbid(
      'decisions-do-no-io',
      { path: [PURE_CODE, GENERATED] },
      { pathNot: ['^src/', '^package\\.json$', `node_modules/(${PURE_LIBRARIES.join('|')})/`] },
    ),
    forbid(
      'only-start-imports-the-system-clock',
      { path: '^src/(?!start\\.ts$)' },
      { path: '^src/system-clock\\.ts$' },
    ),
    forbid(
      'only-output-uses-colour',
      { path: '^src/(?!io/output/)' },
      { path: 'node_modules/chalk/' },
    ),
  ],
  options: {
    tsConfig: { fileName: 'tsconfig.json' },
    tsPreCompilationDeps: true,
    doNotFollow: { path: 'node_modules' },
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'node'] },
  },
};
