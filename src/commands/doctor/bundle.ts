import { EXIT } from '../../core/model/errors.ts';
import { loadSiteWithFindings } from '../../engine/connect/site-file.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import { resolveUserPath } from '../../io/files/home-folder.ts';
import { createProbeContext } from './connect.ts';
import { DIAGNOSIS_OPTIONS } from './options.ts';
import { writeSupportBundle } from './probes/bundle.ts';
import { diagnoseLive } from './probes/collect.ts';

export const doctorBundleCommand = defineCommand({
  usage: 'bundle <archive>',
  describe: 'Create a support bundle with everything that doctor reads, except secrets',
  arguments: {
    archive: {
      type: 'string',
      demandOption: true,
      describe: 'Archive to create, e.g. case.tar.gz',
    },
  },
  options: DIAGNOSIS_OPTIONS,
  examples: [
    ['flannel-bigip doctor bundle case.tar.gz', 'Collect diagnostics for a support case'],
    [
      'flannel-bigip doctor bundle case.tar.gz --bigip https://10.1.1.245',
      'Collect them without a site file',
    ],
    [
      'flannel-bigip doctor --from case.tar.gz',
      'Run the checks against the bundle, on any machine',
    ],
  ],
  async run(flags, context) {
    const { runtime } = context;
    if (flags.bigip !== undefined) {
      const { diagnoseExistingSetup } = await import('./existing-setup.ts');
      const { diagnosis, siteText, derivation, etcdPassword } = await diagnoseExistingSetup(
        flags,
        context,
      );
      // The bundle is redacted with the etcd password that was already read, because the password file may be a pipe.
      const options = { ...flags, derivation, etcdPassword, passwordFile: undefined };
      await writeSupportBundle(options, siteText, diagnosis, runtime);
      return EXIT.done;
    }

    const loaded = await loadSiteWithFindings(flags, runtime);
    const diagnosis = await diagnoseLive(flags, createProbeContext(flags, loaded, context));
    const declaredFile = loaded.site.etcd.passwordFile;
    const passwordFile =
      flags.passwordFile ??
      (declaredFile && resolveUserPath(loaded.folder, declaredFile, runtime.env));
    await writeSupportBundle({ ...flags, passwordFile }, loaded.text, diagnosis, runtime);
    return EXIT.done;
  },
});
