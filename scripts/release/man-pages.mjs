// Generates the man pages from the command definitions: a main page, and a page for each command.
import packageJson from '../../package.json' with { type: 'json' };
import { EXIT_CODES, formatOptionSignature, loadCommandTable } from '../docs/command-table.mjs';
import { DESCRIPTION } from './package-texts.mjs';

const PROGRAM = 'flannel-bigip';

/** These environment variables have no corresponding flag. */
const STANDALONE_VARIABLES = [
  [['ETCDCTL_PASSWORD', 'FLANNELD_ETCD_PASSWORD'], 'Password of the etcd user'],
  [['FLANNELD_PUBLIC_IP'], 'Public IP by which node annotate finds the lease of a node behind NAT'],
  [['BIGIP_USERNAME', 'BIGIP_PASSWORD'], 'BIG-IP credentials. Missing values are prompted for'],
  [
    ['BIGIP_PASSWORD_FILE'],
    'File that contains the BIG-IP password. BIGIP_PASSWORD and --bigip-password-file override it',
  ],
  [
    ['SSL_CERT_FILE'],
    'CA certificates for verifying etcd, Kubernetes and BIG-IPs that have no CA file or fingerprint',
  ],
  [
    ['NODE_EXTRA_CA_CERTS'],
    'Further CA certificates for etcd and Kubernetes, if they have no CA file',
  ],
  [
    ['https_proxy', 'http_proxy', 'no_proxy'],
    'Proxy settings for etcd, used only with --use-env-proxy',
  ],
  [
    ['KUBECONFIG'],
    'Kubeconfig for init, for a site file with only a context, and for watch if the site file sets no kubeconfig',
  ],
  [['SHELL'], 'Shell for which completion suggestions are formatted'],
  [['NODE_NAME'], 'Node name for node annotate (default: the host name)'],
  [
    ['FLANNEL_BIGIP_MANAGED_BY'],
    'Set by the Helm chart, so that messages about missing permissions name the chart',
  ],
  [['XDG_STATE_HOME'], 'Base directory for backups and state files (default ~/.local/state)'],
  [['STATE_DIRECTORY'], 'Set by systemd. watch keeps its markers of unsaved changes there'],
  [['NO_COLOR'], 'Disables colours if set'],
  [
    ['FORCE_COLOR'],
    'Enables colours even in a pipe, unless set to 0 or false. 1 selects 16 colours, and 2 selects more',
  ],
  [['TERM', 'COLORTERM'], 'Used to detect how many colours the terminal supports'],
  [
    ['LC_ALL', 'LC_CTYPE', 'LANG'],
    'Output uses ASCII symbols unless the first of these that is set specifies UTF-8',
  ],
  [['CI'], 'Disables prompts if set'],
  [
    ['NODE_TLS_REJECT_UNAUTHORIZED'],
    'Ignored. This variable does not disable certificate verification',
  ],
  [
    ['GITHUB_WORKSPACE', 'CI_PROJECT_DIR'],
    'Base directory for the file paths in reports from validate',
  ],
];

/** Escapes text for roff, which reads a leading dot or quote as a request and may print a hyphen as a dash. */
const escapeRoff = (text) =>
  text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replace(/^(?=[.'])/gm, '\\&');
const bold = (text) => `\\fB${escapeRoff(text)}\\fR`;

/** Renders an entry of a definition list. `term` must already be roff, and `definition` is plain text. */
const renderDefinition = (term, definition) => ['.TP', term, escapeRoff(definition)];

const pageName = (commandName) => [PROGRAM, ...commandName.split(' ')].join('-');

function renderOptions(options) {
  return options.flatMap((option) =>
    renderDefinition(bold(formatOptionSignature(option)), option.describe),
  );
}

function renderExamples(examples) {
  return examples.flatMap(([commandLine, explanation], index) => [
    // The section heading already starts the first paragraph.
    ...(index > 0 ? ['.PP'] : []),
    escapeRoff(`${explanation}:`),
    '.PP',
    '.nf',
    `.RS 4\n${escapeRoff(commandLine)}\n.RE`,
    '.fi',
  ]);
}

function renderEnvironment(optionGroups) {
  const optionVariables = optionGroups
    .flatMap(([, options]) => options)
    .filter(({ env }) => env.length > 0)
    .map(({ env, flag }) => [
      env,
      `Default for --${flag}${env.length > 1 ? '. The first variable that is set takes precedence' : ''}`,
    ]);
  return [...optionVariables, ...STANDALONE_VARIABLES].flatMap(([names, meaning]) =>
    renderDefinition(names.map(bold).join(', '), meaning),
  );
}

const EXIT_STATUS_SECTION = [
  'EXIT STATUS',
  EXIT_CODES.flatMap(([code, meaning]) => renderDefinition(bold(String(code)), meaning)),
];

const FILES_SECTION = [
  'FILES',
  [
    ...renderDefinition(
      '\\fIflannel\\-bigip.yaml\\fR',
      'The default site file, in the working directory',
    ),
    ...renderDefinition(
      '\\fI$XDG_STATE_HOME/flannel\\-bigip/backups\\fR',
      'Backups of changed and deleted objects. XDG_STATE_HOME defaults to ~/.local/state',
    ),
    ...renderDefinition(
      '\\fI/usr/share/doc/flannel\\-bigip\\fR',
      'README.md, documentation and examples, as installed by the Debian package',
    ),
  ],
];

/** Renders a man page. Each section is a pair of a heading and its lines of roff. */
function renderPage(name, summary, date, sections) {
  const lines = [
    `.TH "${escapeRoff(name.toUpperCase())}" 1 "${date}" "${PROGRAM} ${packageJson.version}" "User Commands"`,
    // Disable hyphenation, because a search does not find a flag or name that is split across lines.
    '.nh',
    '.ad l',
    '.SH NAME',
    `${escapeRoff(name)} \\- ${escapeRoff(summary)}`,
    ...sections.flatMap(([heading, body]) => [`.SH ${heading}`, ...body]),
  ];
  return `${lines.join('\n')}\n`;
}

function renderMainPage({ commands, optionGroups }, globalOptionsSection, date) {
  const commandList = commands.flatMap(({ name, describe }) =>
    renderDefinition(`${bold(pageName(name))}(1)`, describe),
  );
  return renderPage(PROGRAM, packageJson.description, date, [
    ['SYNOPSIS', [`${bold(PROGRAM)} \\fICOMMAND\\fR [options]`]],
    ['DESCRIPTION', [escapeRoff(DESCRIPTION)]],
    ['COMMANDS', commandList],
    globalOptionsSection,
    EXIT_STATUS_SECTION,
    ['ENVIRONMENT', renderEnvironment(optionGroups)],
    FILES_SECTION,
    ['SEE ALSO', [escapeRoff(packageJson.homepage ?? `/usr/share/doc/${PROGRAM}/README.md`)]],
  ]);
}

function renderCommandPage(command, globalOptionsSection, date) {
  const { name, usage, describe, options, examples } = command;
  return renderPage(pageName(name), describe, date, [
    ['SYNOPSIS', [`${bold(`${PROGRAM} ${usage}`)} [options]`]],
    ...(options.length > 0 ? [['OPTIONS', renderOptions(options)]] : []),
    globalOptionsSection,
    ['EXAMPLES', renderExamples(examples)],
    EXIT_STATUS_SECTION,
    ['ENVIRONMENT', [`See ${bold(PROGRAM)}(1).`]],
    ['SEE ALSO', [`${bold(PROGRAM)}(1)`]],
  ]);
}

/**
 * Returns all man pages as pairs of a file name and its content.
 *
 * @param date the release date, as `YYYY-MM-DD`
 */
export async function renderManPages(date) {
  const table = await loadCommandTable();
  const globalOptionsSection = ['GLOBAL OPTIONS', renderOptions(table.globalOptions)];
  const commandPages = table.commands.map((command) => [
    `${pageName(command.name)}.1`,
    renderCommandPage(command, globalOptionsSection, date),
  ]);
  return [[`${PROGRAM}.1`, renderMainPage(table, globalOptionsSection, date)], ...commandPages];
}
