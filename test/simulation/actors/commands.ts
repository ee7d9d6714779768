/** Runs the one-off commands of a history, one at a time, as a user would. */
import { type Approval, type CommandEvent, pickItem } from '../histories/history.ts';
import { Actor } from '../oracle/actor.ts';
import type { SimulatedUser } from '../replacements/prompts.ts';
import { NEIGHBOUR_NAME, SITE_NAME } from '../world/world.ts';
import { createTransport, type Stage } from './network.ts';
import { createProcessRuntime, ProcessClock } from './process.ts';
import { runCommand } from './run-command.ts';
import { COMMAND_BACKUPS, type SiteFolder, WATCH_BACKUPS } from './site-folder.ts';

/** The user takes this long to respond to a prompt. */
const PROMPT_DURATION_MS = 30_000;

interface CommandLine {
  readonly words: readonly string[];
  readonly approval: Approval | null;
  readonly site: string;
}

export class CommandRunner {
  private readonly stage: Stage;
  private readonly folder: SiteFolder;
  #current: { readonly actor: Actor; readonly commandLine: CommandLine } | null = null;
  /** The backup files of each run that wrote any, oldest run first. */
  readonly #runs: { readonly site: string; readonly files: readonly string[] }[] = [];

  constructor(stage: Stage, folder: SiteFolder) {
    this.stage = stage;
    this.folder = folder;
  }

  get isRunning(): boolean {
    return this.#current?.actor.isRunning ?? false;
  }

  /** Starts a command. Nothing happens if another one is running, or if there is nothing to repeat or restore. */
  start(event: CommandEvent, site = SITE_NAME): void {
    if (this.isRunning) return;
    if (event.type === 'command-is-repeated') {
      if (this.#current?.commandLine.site === site) this.#run(this.#current.commandLine);
      return;
    }
    const words = this.#listWords(event, site);
    if (words !== null)
      this.#run({ words, approval: 'approval' in event ? event.approval : null, site });
  }

  kill(): void {
    if (this.#current && this.isRunning) this.#finish(this.#current.actor, null);
  }

  #listWords(
    event: Exclude<CommandEvent, { type: 'command-is-repeated' }>,
    site: string,
  ): string[] | null {
    const { options, units } = this.stage.world;
    const hasTunnel = options.mode === 'vxlan' && site === SITE_NAME;
    const tunnelFlags = hasTunnel && options.units !== 'standalone' ? ['--disable-configsync'] : [];
    switch (event.type) {
      case 'apply':
      case 'apply --adopt':
        return [...event.type.split(' '), ...tunnelFlags];
      case 'diff --save': {
        const scope = options.leases === 'etcd' ? ['--only', 'etcd,bigip'] : [];
        return [
          'diff',
          '--save',
          'plan.json',
          ...scope,
          ...(event.adopts ? ['--adopt'] : []),
          ...tunnelFlags,
        ];
      }
      case 'apply --plan':
        return ['apply', '--plan', 'plan.json'];
      case 'remove':
        return ['remove', pickItem(units, event.unit).name];
      case 'restore': {
        const files = this.#findBackups(event.run);
        return files.length > 0 ? ['restore', ...files] : null;
      }
    }
  }

  #findBackups(run: Extract<CommandEvent, { type: 'restore' }>['run']): readonly string[] {
    if (run === 'watch')
      return this.folder.listBackups(WATCH_BACKUPS).slice(-this.stage.world.units.length);
    const runs = this.#runs.filter(
      ({ site }) => site === (run === 'neighbour' ? NEIGHBOUR_NAME : SITE_NAME),
    );
    return runs.at(run === 'latest' ? -1 : 0)?.files ?? [];
  }

  #run(commandLine: CommandLine): void {
    const { stage, folder } = this;
    const { words, approval, site } = commandLine;
    const actor = new Actor(words, site, stage.world.clock);
    this.#current = { actor, commandLine };

    const approvalFlags = {
      '--yes': ['--yes'],
      '--confirm': ['--confirm', site],
      cautious: [],
      bold: [],
    };
    const writeFlags =
      approval === null ? [] : [...approvalFlags[approval], '--backup-dir', COMMAND_BACKUPS];
    const argv = [...words, '--file', `${site}.yaml`, ...writeFlags];
    if (approval === '--confirm') actor.confirmation = 'flag';
    stage.world.log(`$ flannel-bigip ${argv.join(' ')}`);
    stage.oracle.recordStart(actor);

    const clock = new ProcessClock(stage.world.clock, actor);
    const user =
      approval === 'cautious' || approval === 'bold'
        ? this.#createUser(actor, clock, approval)
        : null;
    const transport = createTransport(stage, actor, clock);
    void runCommand(argv, createProcessRuntime({ actor, clock, transport, folder, user })).then(
      (exitCode) => {
        if (actor.isRunning) this.#finish(actor, exitCode);
      },
    );
  }

  #createUser(actor: Actor, clock: ProcessClock, approval: Approval): SimulatedUser {
    const { world, schedule } = this.stage;
    let promptCount = 0;
    const think = async (question: string) => {
      promptCount++;
      world.log(`${actor.name} asks ${question}`);
      clock.startTimer(1_000, () => schedule.notify('prompt'));
      await clock.sleep(PROMPT_DURATION_MS);
    };
    return {
      async answerYesOrNo() {
        await think('whether to proceed');
        return true;
      },
      async typeSiteName() {
        const askedAt = world.now;
        await think('to confirm a risk');
        if (approval !== 'bold' || promptCount > 1) return '';
        actor.confirmation = { askedAt };
        return actor.site;
      },
    };
  }

  /** @param exitCode null if the command was killed */
  #finish(actor: Actor, exitCode: number | null): void {
    const { world, oracle, schedule } = this.stage;
    actor.isRunning = false;
    world.log(`${actor.name} ${exitCode === null ? 'is killed' : `exits with status ${exitCode}`}`);
    if (exitCode !== null && exitCode !== 0)
      world.log(`  ${/^error: .*/m.exec(actor.output)?.[0] ?? ''}`);

    const knownFiles = new Set(this.#runs.flatMap(({ files }) => files));
    const files = this.folder.listBackups(COMMAND_BACKUPS).filter((file) => !knownFiles.has(file));
    if (files.length > 0) this.#runs.push({ site: actor.site, files });

    oracle.checkExit(actor, exitCode);
    schedule.notify('exit');
  }
}
