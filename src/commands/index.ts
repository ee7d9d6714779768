import { type Command, defineCommand } from '../io/command-line/define-command.ts';
import { COMMAND_DESCRIPTIONS } from './descriptions.ts';

type CommandName = keyof typeof COMMAND_DESCRIPTIONS;

/** The top-level commands, in the order of the manual. Each is imported on demand, which keeps startup fast. */
export const COMMAND_LOADERS: Readonly<Record<CommandName, () => Promise<Command>>> = {
  add: async () => (await import('./add/command.ts')).addCommand,
  init: async () => (await import('./init/command.ts')).initCommand,
  validate: async () => (await import('./validate/command.ts')).validateCommand,
  diff: async () => (await import('./diff/command.ts')).diffCommand,
  apply: async () => (await import('./apply/command.ts')).applyCommand,
  watch: async () => (await import('./watch/command.ts')).watchCommand,
  doctor: async () => (await import('./doctor/command.ts')).doctorCommand,
  list: async () => (await import('./list/command.ts')).listLeasesCommand,
  remove: async () => (await import('./remove/command.ts')).removeCommand,
  backup: async () => (await import('./backup/command.ts')).backupCommand,
  show: async () => (await import('./show/command.ts')).showCommand,
  restore: async () => (await import('./restore/command.ts')).restoreCommand,
  migrate: async () => (await import('./migrate/command.ts')).migrateCommand,
  node: async () => (await import('./node/command.ts')).nodeCommand,
  completion: async () => (await import('./completion.ts')).completionCommand,
};

export function loadCommands(): Promise<readonly Command[]> {
  return Promise.all(Object.values(COMMAND_LOADERS).map((load) => load()));
}

/**
 * Loads the commands whose names occur in `argv`. If `argv` names no command, it returns stubs with only a name and a
 * description, for help and completion. For `--version`, it returns nothing.
 */
export async function loadCommandsToParse(argv: readonly string[]): Promise<readonly Command[]> {
  if (argv.includes('--version')) return [];

  const matchingLoaders = Object.entries(COMMAND_LOADERS).filter(([name]) => argv.includes(name));
  if (matchingLoaders.length > 0) return Promise.all(matchingLoaders.map(([, load]) => load()));

  return Object.entries(COMMAND_DESCRIPTIONS).map(([usage, describe]) =>
    defineCommand({ usage, describe, options: {}, examples: [] }),
  );
}
