import { EXIT } from '../../core/model/errors.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import { defineOutputOption, WRITE_OPTIONS } from '../../io/command-line/options.ts';
import { writeDocument } from '../../io/output/formats/json-yaml.ts';
import { writeLine } from '../../io/output/runtime.ts';
import { detectAdviceStyle } from '../../io/output/terminal/style.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { readReview } from './jobs/read-review.ts';
import { reviewToJson } from './output/json.ts';
import { formatReview } from './output/text.ts';

export const showCommand = defineCommand({
  usage: 'show <what>',
  describe: COMMAND_DESCRIPTIONS.show,
  arguments: {
    what: {
      type: 'string',
      demandOption: true,
      describe:
        'ID of a run or name of a file from backup list, the path of a backup or saved plan, or - for standard input',
    },
  },
  options: { 'backup-dir': WRITE_OPTIONS['backup-dir'], ...defineOutputOption('table', 'json') },
  examples: [
    ['flannel-bigip show 9f3c21ab', "Show a run's changes, with their old and new values"],
    ['flannel-bigip show plan.json', 'Review a saved plan and its risks'],
    ['flannel-bigip show before-upgrade.json', 'Show the network config and leases in a backup'],
  ],
  async run({ what, backupDir, output }, { runtime }) {
    const review = await readReview(what, backupDir, runtime);
    if (output === 'json') {
      await writeDocument(runtime.stdout, 'json', reviewToJson(review));
    } else {
      writeLine(runtime.stdout, formatReview(review, detectAdviceStyle(runtime.stdout, runtime)));
    }
    return EXIT.done;
  },
});
