// `init` finds the etcd connection by trial. It connects with the settings that it has. If that fails, it prompts only for
// the setting that the error points to, such as a CA or a client certificate.

import path from 'node:path';
import type { FlanneldSettings } from '../../../core/flannel/flanneld-environment.ts';
import { decodeSnapshot, type EtcdApi, hasFlannelKeys } from '../../../core/flannel/snapshot.ts';
import { CliError, formatErrorWithFix } from '../../../core/model/errors.ts';
import type { EtcdDocument } from '../../../generated/documents.ts';
import type { FlanneldFile } from '../../../io/files/flanneld-environment.ts';
import { expandHome } from '../../../io/files/home-folder.ts';
import { readFileText } from '../../../io/files/text-file.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { showWhileWaiting } from '../../../io/output/terminal/progress.ts';
import { StoreError } from '../../../providers/etcd/errors.ts';
import type { Answers, InitFacts } from '../pure/answers.ts';
import type { InitOptions } from '../pure/options.ts';
import { buildEtcdApiQuestion } from '../pure/questions/etcd-api-question.ts';
import type { Question } from '../pure/questions/question.ts';
import { buildPrefixQuestion } from '../pure/questions/unused-prefix.ts';
import type { ResolvedEtcd, WizardProviders } from './context.ts';
import { GO_BACK } from './interview.ts';
import { type EtcdContents, readEtcdStores } from './read-etcd-stores.ts';
import { toSiteFilePath } from './site-file-paths.ts';

/** The ids of the questions about the etcd connection. Each id is also the name of a flag. */
export const ETCD_CONNECTION_QUESTIONS = ['endpoints', 'cacert', 'cert', 'key', 'prefix'] as const;

const YES_NO = [
  { value: 'yes', name: 'Yes' },
  { value: 'no', name: 'No' },
] as const;

interface ConnectionAttempt extends EtcdContents {
  readonly resolved: ResolvedEtcd;
  readonly error: CliError | null;
}

/** Returns a warning if flanneld's unit overwrites the network config, otherwise null. */
function describeConfigWrites({ configWrites = [] }: FlanneldFile): string | null {
  if (configWrites.length === 0) return null;
  const locations = configWrites.map(({ file, line }) => `${file}:${line}`).join(', ');
  return `ExecStartPre at ${locations} writes flannel's network config to etcd. A node's next reboot can therefore undo the allocation range that protects the BIG-IPs' subnets. Remove that command from the unit on every node, and run:\n  systemctl daemon-reload`;
}

/** Prompts for the etcd connection settings, and tests them by reading flannel's keys. */
export class EtcdQuestions {
  readonly flags: InitOptions;
  readonly flanneld: FlanneldFile | null;
  readonly siteFolder: string;
  readonly runtime: Runtime;
  readonly providers: WizardProviders;
  /**
   * Caches each connection attempt by its settings, because `init` recomputes all prompts after
   * each input.
   */
  readonly #attempts = new Map<string, Promise<ConnectionAttempt>>();

  constructor(
    flags: InitOptions,
    flanneld: FlanneldFile | null,
    siteFolder: string,
    runtime: Runtime,
    providers: WizardProviders,
  ) {
    this.flags = flags;
    this.flanneld = flanneld;
    this.siteFolder = siteFolder;
    this.runtime = runtime;
    this.providers = providers;
  }

  /** Returns the next question, or null once etcd has been read or the user continues without it. */
  async findNextQuestion(answers: Answers): Promise<Question | null> {
    for await (const question of this.generateQuestions(answers)) {
      if (!answers.has(question.id)) return question;
    }
    return null;
  }

  /** Returns the error of the connection attempt, or null if etcd was read. */
  async findConnectionError(answers: Answers): Promise<CliError | null> {
    return (await this.getConnectionAttempt(answers)).error;
  }

  /** Validates the input for a connection question. Returns the error message, or null if it is valid. */
  async validate({ id }: Question, input: string): Promise<string | null> {
    if (input === '') {
      const isKeyMissing =
        id === 'key' && !this.providers.hasEtcdSetting(id, this.flags, this.runtime);
      return isKeyMissing ? "Enter the path of the client certificate's key." : null;
    }

    try {
      if (['cacert', 'cert', 'key'].includes(id)) {
        readFileText(expandHome(input, this.runtime.env), this.runtime.cwd);
      } else {
        await this.resolveSettings({ ...this.flags, [id]: input }, false, { offline: true });
      }
      return null;
    } catch (error) {
      if (error instanceof CliError) return this.runtime.formatAdvice(formatErrorWithFix(error));
      throw error;
    }
  }

  /** Returns the site file's `etcd` section, and flannel's keys if the connection succeeded. */
  async discover(
    answers: Answers,
  ): Promise<Pick<InitFacts, 'etcd' | 'etcdState' | 'etcdNetworks'>> {
    const { resolved, stores, networks } = await this.getConnectionAttempt(answers);
    const selectedApi = answers.get('etcd-api');
    const selected = stores.find(({ store }) => store.api === selectedApi) ?? stores[0];
    if (selected === undefined) {
      return { etcd: this.buildEtcdSection(resolved, resolved.api), etcdState: null };
    }

    const { store, snapshot } = selected;
    const api = store.api === 'file' ? resolved.api : store.api;
    return {
      etcd: this.buildEtcdSection(resolved, api),
      etcdState: decodeSnapshot(snapshot),
      etcdNetworks: networks,
    };
  }

  private async *generateQuestions(answers: Answers): AsyncGenerator<Question> {
    const { flanneld, flags, providers } = this;
    if (flanneld !== null) {
      const { endpoints } = flanneld.settings;
      const message = `Use the etcd connection from ${flanneld.file}${endpoints ? ` (${endpoints})` : ''}?`;
      const warning = describeConfigWrites(flanneld);
      yield {
        id: 'flanneld',
        message,
        initial: 'yes',
        choices: YES_NO,
        ...(warning && { warning }),
      };
    }
    if (answers.get('flanneld') !== 'yes') {
      const initial = providers.defaultEtcdEndpoint;
      yield { id: 'endpoints', message: 'etcd endpoints:', initial };
    }
    yield* this.generateTlsQuestions(answers);

    const { error, stores, networks } = await this.getConnectionAttempt(answers);
    if (error !== null) {
      if (flags.fromLive) throw error;
      yield buildSkipEtcdQuestion(error);
      return;
    }

    const [firstStore] = stores;
    if (firstStore && !stores.some(({ snapshot }) => hasFlannelKeys(snapshot))) {
      yield buildPrefixQuestion({ keys: decodeSnapshot(firstStore.snapshot), networks });
    }
    if (stores.length > 1) {
      const snapshots = stores.map(({ store, snapshot }) => [store.api, snapshot] as const);
      yield buildEtcdApiQuestion(new Map(snapshots));
    }
  }

  private async *generateTlsQuestions(answers: Answers): AsyncGenerator<Question> {
    const { error } = await this.getConnectionAttempt(answers);
    const messageIfFailedWith = (kind: string) =>
      error instanceof StoreError && error.failure === kind ? error.message : undefined;

    const untrustedServerError = messageIfFailedWith('tls-untrusted');
    if (untrustedServerError !== undefined) {
      const message = 'etcd CA certificate file:';
      yield {
        id: 'cacert',
        message,
        note: untrustedServerError,
        enterHint: 'skip',
        isOptional: true,
      };
    }

    const clientCertificateError = messageIfFailedWith('tls-client-certificate');
    if (clientCertificateError !== undefined || answers.get('cert')) {
      const message = 'etcd client certificate file:';
      yield {
        id: 'cert',
        message,
        note: clientCertificateError,
        enterHint: 'skip',
        isOptional: true,
      };
      if (answers.get('cert')) yield { id: 'key', message: 'etcd client key file:' };
    }
  }

  private getConnectionAttempt(answers: Answers): Promise<ConnectionAttempt> {
    const enteredSettings = ETCD_CONNECTION_QUESTIONS.filter((id) => answers.get(id)).map((id) => [
      id,
      answers.get(id),
    ]);
    const usesFlanneld = answers.get('flanneld') === 'yes';
    const cacheKey = JSON.stringify([usesFlanneld, enteredSettings]);
    return this.#attempts.getOrInsertComputed(cacheKey, () =>
      this.connect({ ...this.flags, ...Object.fromEntries(enteredSettings) }, usesFlanneld),
    );
  }

  private async connect(flags: InitOptions, usesFlanneld: boolean): Promise<ConnectionAttempt> {
    const { offline = false } = flags;
    const resolved = await this.resolveSettings(flags, usesFlanneld, { offline });
    if (offline) return { resolved, stores: [], networks: [], error: null };

    try {
      const contents = await showWhileWaiting(
        this.runtime,
        'Waiting for etcd',
        readEtcdStores(resolved),
      );
      return { resolved, ...contents, error: null };
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      // If the endpoints have no scheme and the server speaks TLS, retry with HTTPS.
      const hasScheme = resolved.origins.some(
        ({ option, value }) => option === 'endpoints' && value.includes('://'),
      );
      if (!hasScheme && error instanceof StoreError && error.failure === 'tls-mismatch') {
        return this.connect({ ...flags, endpoints: formatHttpsEndpoints(resolved) }, usesFlanneld);
      }
      return { resolved, stores: [], networks: [], error };
    }
  }

  private resolveSettings(
    flags: InitOptions,
    usesFlanneld: boolean,
    mode: { readonly offline: boolean },
  ): Promise<ResolvedEtcd> {
    const { flanneld, runtime } = this;
    if (flanneld === null) return this.providers.resolveEtcd(flags, runtime, null, mode);

    // flanneld's key prefix applies even if the user declined its connection settings.
    const { prefix } = flanneld.settings;
    const settings: FlanneldSettings = usesFlanneld
      ? flanneld.settings
      : { ...(prefix && { prefix }) };
    const { endpoints, password, ...etcd } = settings;
    const env = { ...(password ? { FLANNELD_ETCD_PASSWORD: password } : {}), ...runtime.env };
    const flanneldDefaults = {
      etcd: { ...etcd, ...(endpoints ? { endpoints: endpoints.split(',') } : {}) },
      folder: path.dirname(path.resolve(runtime.cwd, flanneld.file)),
      from: flanneld.file,
    };
    return this.providers.resolveEtcd(flags, { ...runtime, env }, flanneldDefaults, mode);
  }

  /** Builds the `etcd` section of the site file. It never contains a password. */
  private buildEtcdSection({ connection, origins }: ResolvedEtcd, api: EtcdApi): EtcdDocument {
    const getInput = (option: string) => origins.find((origin) => origin.option === option)?.value;
    const rebase = (file: string, input: string | undefined) =>
      toSiteFilePath(file, input, this.siteFolder);

    const schemeLength = 'file:'.length;
    const [firstEndpoint = '', ...otherEndpoints] = connection.endpoints.map((endpoint) =>
      endpoint.startsWith('file:')
        ? `file:${rebase(endpoint.slice(schemeLength), getInput('endpoints')?.slice(schemeLength))}`
        : endpoint,
    );
    const { ca, cert, key } = connection.tls;
    const user = getInput('user')?.replace(/:.*/s, '');
    // A path such as /dev/stdin or /dev/fd/63 provides the password only to this process.
    const { passwordFile } = connection;
    const isReusable =
      passwordFile !== undefined && !/^\/(dev\/(stdin|fd)|proc)\b/.test(passwordFile);
    return {
      endpoints: [firstEndpoint, ...otherEndpoints],
      api,
      prefix: connection.prefix,
      ...(ca === undefined ? {} : { ca: rebase(ca, getInput('cacert')) }),
      ...(cert === undefined ? {} : { cert: rebase(cert, getInput('cert')) }),
      ...(key === undefined ? {} : { key: rebase(key, getInput('key')) }),
      ...(user === undefined ? {} : { user }),
      ...(isReusable ? { passwordFile: rebase(passwordFile, getInput('password-file')) } : {}),
    };
  }
}

function formatHttpsEndpoints({ connection }: ResolvedEtcd): string {
  return connection.endpoints.map((endpoint) => endpoint.replace(/^http:/, 'https:')).join(',');
}

function buildSkipEtcdQuestion(error: CliError): Question {
  const retry = `${GO_BACK}endpoints`;
  return {
    id: 'without-etcd',
    message: 'Continue without reading etcd?',
    warning: formatErrorWithFix(error),
    initial: retry,
    choices: [
      { value: retry, name: 'No, try another endpoint' },
      { value: 'yes', name: 'Yes, without checking the current config and leases' },
    ],
  };
}
