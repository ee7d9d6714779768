import { loadCommands } from '../../../src/commands/index.ts';
import { type Command, getCommandName } from '../../../src/io/command-line/define-command.ts';
import { GLOBAL_OPTIONS } from '../../../src/io/command-line/options.ts';

interface CommandSwitch {
  /** The full command name, such as `node pin-mac`. */
  readonly words: string;
  readonly name: string;
}

function listSwitches(commands: readonly Command[], parentPrefix = ''): CommandSwitch[] {
  return commands.flatMap((command) => {
    const words = `${parentPrefix}${getCommandName(command)}`;
    const switches = Object.entries({ ...command.options, ...GLOBAL_OPTIONS })
      .filter(([, { type }]) => type === 'boolean')
      .map(([name]) => ({ words, name }));
    return [...switches, ...listSwitches(command.subcommands, `${words} `)];
  });
}

/** Every boolean option of every command. */
export const SWITCHES = listSwitches(await loadCommands());
