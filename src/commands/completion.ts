import { defineCommand } from '../io/command-line/define-command.ts';
import { PROGRAM } from '../util/project.ts';
import { COMMAND_DESCRIPTIONS } from './descriptions.ts';

/** The flag with which completion scripts request suggestions. The words that the user has typed follow this flag. */
export const COMPLETION_FLAG = '--get-yargs-completions';

/** The completion script for each shell. Each script sets `SHELL`, from which yargs chooses the format of its suggestions. */
const SCRIPTS = {
  bash: `_flannel_bigip() {
  local word typed="\${COMP_WORDS[COMP_CWORD]}"
  COMPREPLY=()
  while IFS= read -r word; do
    if [[ "$word" == "$typed"* ]]; then COMPREPLY+=("$(printf '%q' "$word")"); fi
  done < <(SHELL=bash ${PROGRAM} ${COMPLETION_FLAG} "\${COMP_WORDS[@]:0:COMP_CWORD+1}" 2>/dev/null)
}
complete -o default -F _flannel_bigip ${PROGRAM}
`,
  zsh: `#compdef ${PROGRAM}
_${PROGRAM}() {
  local -a found
  found=("\${(@f)$(SHELL=zsh ${PROGRAM} ${COMPLETION_FLAG} "\${(@Q)words[1,CURRENT]}" 2>/dev/null)}")
  _describe ${PROGRAM} found || _files
}
if [[ "$funcstack[1]" = _${PROGRAM} ]]; then _${PROGRAM} "$@"; else compdef _${PROGRAM} ${PROGRAM}; fi
`,
  fish: `function __flannel_bigip
  set -l typed (commandline -ct)
  set -l found (SHELL=fish ${PROGRAM} ${COMPLETION_FLAG} (commandline -opc) "$typed" 2>/dev/null)
  if set -q found[1]; printf '%s\\n' $found; else; __fish_complete_path "$typed"; end
end
complete -c ${PROGRAM} -f -a '(__flannel_bigip)'
`,
} as const;

export const completionCommand = defineCommand({
  usage: 'completion <shell>',
  describe: COMMAND_DESCRIPTIONS.completion,
  arguments: {
    shell: {
      choices: ['bash', 'zsh', 'fish'],
      demandOption: true,
      describe: 'The shell to generate the script for (bash, zsh or fish)',
    },
  },
  options: {},
  examples: [
    [
      `source <(${PROGRAM} completion bash)`,
      'Add this line to ~/.bashrc (for zsh, replace bash with zsh and use ~/.zshrc)',
    ],
    [`${PROGRAM} completion fish | source`, 'Add this line to ~/.config/fish/config.fish'],
  ],
  async run({ shell }, { runtime }) {
    runtime.stdout.write(SCRIPTS[shell]);
    return 0;
  },
});
