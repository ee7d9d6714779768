import path from 'node:path';
import {
  type Advice,
  asCommandLine,
  citeCommand,
  mapCommands,
} from '../../../core/model/advice.ts';
import { CliError } from '../../../core/model/errors.ts';
import { resolveUserPath } from '../../../io/files/home-folder.ts';
import { readFileText } from '../../../io/files/text-file.ts';
import { formatJson } from '../../../io/output/formats/json-yaml.ts';
import { printNextStep } from '../../../io/output/next-step.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { detectStyle } from '../../../io/output/terminal/style.ts';
import { writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';
import { JS_RUNTIME_VERSION } from '../../../io/process/runtime.ts';
import { readHostVersions } from '../../../providers/host/versions.ts';
import { VERSION } from '../../../util/project.ts';
import { redactSecrets, redactText } from '../../../util/redact.ts';
import { formatShellOption } from '../../../util/shell-quote.ts';
import { writeBundleArchive } from '../files/support-bundle.ts';
import { doctorReportToJson } from '../output/json.ts';
import { formatDoctorReport } from '../output/text.ts';
import { createBundleRecord } from '../pure/bundle/bundle.ts';
import type { Derivation } from '../pure/derived/derivation.ts';
import { type Diagnosis, mapDiagnosisAdvice } from '../pure/diagnose.ts';

interface BundleOptions {
  readonly archive: string;
  readonly derivation?: Derivation | undefined;
  readonly etcdPassword?: string | undefined;
  readonly passwordFile?: string | undefined;
  readonly bigipPasswordFile?: string | undefined;
}

/** Writes the site file, the observations and the check results to an archive with secrets removed, and prints how to use it. */
export async function writeSupportBundle(
  options: BundleOptions,
  siteText: string,
  diagnosis: Diagnosis<Advice>,
  runtime: Runtime,
): Promise<void> {
  const { archive } = options;
  const secrets = collectSecrets(options, runtime);
  const record = createBundleRecord(siteText, diagnosis, secrets, options.derivation);
  const report = mapDiagnosisAdvice(diagnosis, (advice) =>
    runtime.formatAdvice(omitKubeconfigFlag(advice)),
  );
  const versions = {
    'flannel-bigip': VERSION,
    runtime: JS_RUNTIME_VERSION,
    ...(await readHostVersions()),
  };
  await writeBundleArchive(path.resolve(runtime.cwd, archive), record, {
    'site.yaml': record.site,
    'doctor.txt': redactText(`${formatDoctorReport(report, detectStyle({}, {}))}\n`, secrets),
    'doctor.json': `${formatJson(redactSecrets(doctorReportToJson(report), secrets), 2)}\n`,
    'versions.json': `${formatJson(redactSecrets(versions, secrets), 2)}\n`,
  });

  const hint =
    'Passwords, tokens and keys were removed. Review the contents before you share the file.';
  writeWrapped(runtime.stdout, `Wrote ${archive}. ${hint}`, runtime.env);
  // A bundle contains its site, so the command repeats none of this run's flags.
  const command = String(asCommandLine(citeCommand('doctor', formatShellOption('from', archive))));
  printNextStep(runtime, 'table', command, 'show the results on any machine');
}

function omitKubeconfigFlag(advice: Advice): Advice {
  return mapCommands(advice, (command) => ({
    ...command,
    overrides: { ...command.overrides, kubeconfig: undefined },
  }));
}

/** Collects the secrets in environment variables and password files, which must not appear in the archive. */
function collectSecrets(
  { etcdPassword, passwordFile, bigipPasswordFile }: BundleOptions,
  runtime: Runtime,
): string[] {
  const { BIGIP_PASSWORD_FILE, ...otherVariables } = runtime.env;
  const fromEnvironment = Object.entries(otherVariables).flatMap(([name, value]) =>
    /PASSWORD|TOKEN|SECRET/i.test(name) && value?.trim() ? [value.trimEnd()] : [],
  );
  const fromFiles = [passwordFile, bigipPasswordFile, BIGIP_PASSWORD_FILE].flatMap((file) =>
    file ? readSecretIfReadable(file, runtime) : [],
  );
  return [...fromEnvironment, ...fromFiles, ...(etcdPassword ? [etcdPassword] : [])];
}

/** Returns the first line of a password file. An unreadable file has no secret to remove, because this run cannot have used it. */
function readSecretIfReadable(file: string, { cwd, env }: Runtime): string[] {
  try {
    return readFileText(resolveUserPath(cwd, file, env), cwd).match(/^.*\S/) ?? [];
  } catch (error) {
    if (error instanceof CliError) return [];
    throw error;
  }
}
