import {
  findLastFlagValue,
  findUnitProgram,
  isSystemdUnit,
  type ProcessInvocation,
  readFlanneldInvocation,
  readUnitInvocation,
} from './flanneld-start.ts';
import { isFlanneldProgram } from './program-names.ts';
import { splitShellWords } from './shell-words.ts';

/** flanneld's settings for etcd, as written in its environment file (e.g. `/etc/sysconfig/flanneld`). */
export interface FlanneldSettings {
  readonly endpoints?: string;
  readonly prefix?: string;
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly user?: string;
  readonly password?: string;
}

/** flanneld's flag for each setting. The matching environment variable is `FLANNELD_` plus the flag in upper case. */
const FLAG_BY_SETTING = {
  endpoints: 'etcd-endpoints',
  prefix: 'etcd-prefix',
  ca: 'etcd-cafile',
  cert: 'etcd-certfile',
  key: 'etcd-keyfile',
  user: 'etcd-username',
  password: 'etcd-password',
} as const satisfies Record<keyof FlanneldSettings, string>;

/** The environment variables that only the flannel packages of RHEL and CentOS use. */
const RHEL_VARIABLE_BY_SETTING: Partial<Record<keyof FlanneldSettings, string>> = {
  endpoints: 'FLANNEL_ETCD',
  prefix: 'FLANNEL_ETCD_KEY',
};

/**
 * Extracts flanneld's etcd settings from an environment file, a systemd unit, a list of arguments or a Pod
 * manifest. As in flanneld, arguments override environment variables. Values that refer to undefined variables are
 * ignored.
 *
 * @param text the content of one file, or of a systemd unit followed by its drop-ins
 * @param environmentFileText the content of the environment files that the unit refers to
 */
export function readFlanneldEnvironment(text: string, environmentFileText = ''): FlanneldSettings {
  const listValues = createFlagLookup(text, environmentFileText);
  const settings = Object.entries(FLAG_BY_SETTING).map(([setting, flag]) => {
    const values = listValues(flag, RHEL_VARIABLE_BY_SETTING[setting as keyof FlanneldSettings]);
    return [setting, values.find((value) => isUsableSettingValue(value, setting))];
  });
  return Object.fromEntries(settings.filter(([, value]) => value !== undefined));
}

/** Extracts flanneld's `--public-ip` from the same kinds of file as `readFlanneldEnvironment`. */
export function readFlanneldPublicIP(
  text: string,
  environmentFileText: string,
): string | undefined {
  return createFlagLookup(text, environmentFileText)('public-ip')[0];
}

/**
 * Returns whether a text is a systemd unit that runs flanneld itself, so that the unit shows every setting that flanneld gets. A wrapper
 * script can have flanneld's name, so the unit must also pass the endpoints in a form that flanneld reads.
 */
export function runsFlanneldDirectly(text: string, environmentFileText: string): boolean {
  if (!isSystemdUnit(text)) return false;
  const invocation = readUnitInvocation(text, environmentFileText);
  if (!isFlanneldProgram(findUnitProgram(invocation) ?? '')) return false;

  const endpointValues = createExactLookup(invocation)(FLAG_BY_SETTING.endpoints);
  return endpointValues.some((value) => isUsableSettingValue(value, 'endpoints'));
}

/** Lists the values which a file gives to one of flanneld's flags, starting with the one that takes precedence. */
type FlagLookup = (flag: string, extraVariable?: string) => string[];

function createFlagLookup(text: string, environmentFileText: string): FlagLookup {
  const invocation = readFlanneldInvocation(text, environmentFileText);
  return runsFlanneldDirectly(text, environmentFileText)
    ? createExactLookup(invocation)
    : createWrapperLookup(invocation);
}

/** Searches only what flanneld reads: its arguments and the `FLANNELD_` variables. */
function createExactLookup({ variables, words }: ProcessInvocation): FlagLookup {
  return (flag) => {
    const values = [
      findLastFlagValue([words], flag),
      variables.get(`FLANNELD_${toVariableSuffix(flag)}`),
    ];
    return values.filter((value) => value !== undefined);
  };
}

/** Searches everything that an unknown script or unit may pass on to flanneld. */
function createWrapperLookup({ variables, words }: ProcessInvocation): FlagLookup {
  // One word can hold a whole command line, as in `sh -c "flanneld --etcd-prefix=..."`.
  const commandWords = words.flatMap((word) =>
    /^[^-].*\s-/s.test(word) ? splitShellWords(word) : [word],
  );
  // Each distribution passes extra arguments in a different variable, so search all variables for flags.
  const argumentLists = [...[...variables.values()].map(splitShellWords), commandWords];

  return (flag, extraVariable = '') => {
    const variableSuffix = toVariableSuffix(flag);
    const variableNames = [
      `FLANNELD_${variableSuffix}`,
      `FLANNEL_${variableSuffix}`,
      extraVariable,
    ];
    const values = [
      findLastFlagValue(argumentLists, flag),
      ...variableNames.map((name) => variables.get(name)),
    ];
    return values.filter((value) => value !== undefined);
  };
}

/** Returns false for an empty value. Except for a password, also returns false if the value has an unexpanded variable or a flag. */
function isUsableSettingValue(value: string, setting: string): boolean {
  if (value === '') return false;
  return setting === 'password' || !/\$|(^|\s)-/.test(value);
}

/** Converts settings into the environment variables with which flanneld accepts them. */
export function formatFlanneldVariables(
  settings: Readonly<Partial<Record<keyof FlanneldSettings, string | undefined>>>,
): Record<string, string> {
  const variables = Object.entries(FLAG_BY_SETTING).flatMap(([setting, flag]) => {
    const value = settings[setting as keyof FlanneldSettings];
    return value === undefined ? [] : [[`FLANNELD_${toVariableSuffix(flag)}`, value]];
  });
  return Object.fromEntries(variables);
}

function toVariableSuffix(flag: string): string {
  return flag.toUpperCase().replaceAll('-', '_');
}
