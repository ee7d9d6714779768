import type { Change, HostChange } from '../../core/model/change.ts';
import { CliError } from '../../core/model/errors.ts';
import type { HostState } from '../../core/model/host.ts';
import type { Provider, WriteResult } from '../../core/model/state.ts';
import type { Clock } from '../../util/clock.ts';
import { runIprouteCommand } from './ip.ts';
import { readHost } from './read-host.ts';
import type { TraceOptions } from './trace.ts';

/** Reads the network state of the local Linux host, and changes it with iproute2. */
export class HostProvider implements Provider<HostState> {
  readonly clock: Clock;
  readonly trace: TraceOptions | undefined;
  readonly subnetFile: string | undefined;
  readonly name = 'host';
  readonly at = 'this host';

  /** @param trace if set, each read also pings the BIG-IPs and pods in `trace.targets` */
  constructor(clock: Clock, trace?: TraceOptions, subnetFile?: string) {
    this.clock = clock;
    this.trace = trace;
    this.subnetFile = subnetFile;
  }

  read(): Promise<HostState> {
    return readHost(this.clock, this.trace, this.subnetFile);
  }

  async *write(changes: readonly Change[], signal: AbortSignal): AsyncGenerator<WriteResult> {
    for (const change of changes as readonly HostChange[]) {
      if (signal.aborted) return;
      try {
        await runIprouteCommand(change.command);
      } catch (error) {
        if (!(error instanceof CliError)) throw error;
        yield { change, status: 'failed', error };
        return;
      }
      yield { change, status: 'done' };
    }
  }
}
