import { usageError } from '../../core/model/errors.ts';
import { throwMissingSiteFile } from '../../engine/connect/site-file.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import {
  BIGIP_OPTIONS,
  defineOutputOption,
  ETCD_OPTIONS,
  SITE_FILE_OPTION,
  YES_OPTION,
} from '../../io/command-line/options.ts';
import { findDefaultSiteFile } from '../../io/files/site-file.ts';
import { createFillProviders } from './connect.ts';
import { fillSiteFile } from './wizard/fill.ts';

const OPTIONS = {
  file: {
    ...SITE_FILE_OPTION.file,
    describe: 'FILE: Site file to update (default ./flannel-bigip.yaml)',
  },
  'tmsh-output': {
    type: 'string',
    describe: 'FILE: Saved tmsh output, or - for standard input, to use without BIG-IP access',
  },
  ...YES_OPTION,
  ...defineOutputOption('table', 'json'),
  timeout: ETCD_OPTIONS.timeout,
  ...BIGIP_OPTIONS,
} as const;

export const initFillCommand = defineCommand({
  usage: 'fill [bigips..]',
  describe: 'Read publicIP, vtepMAC and selfIP from the BIG-IPs into the site file',
  arguments: {
    bigips: { type: 'string', array: true, describe: 'BIG-IP names (default: all)' },
  },
  options: OPTIONS,
  examples: [
    [
      'flannel-bigip init fill',
      'Read the values from all BIG-IPs, preserving comments in the site file',
    ],
    [
      'flannel-bigip init fill bigip-1 --tmsh-output tmsh.txt',
      'Read the values from saved tmsh output',
    ],
  ],
  async run(flags, { runtime }) {
    const file = flags.file ?? findDefaultSiteFile(runtime.cwd) ?? throwMissingSiteFile(runtime);
    if (file === '-') {
      throw usageError(
        '`init fill` updates the site file in place, so it cannot read it from standard input.',
        'Pass a file name to --file.',
      );
    }
    return fillSiteFile({ ...flags, file }, runtime, createFillProviders(flags, runtime));
  },
});
