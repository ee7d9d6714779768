/** Tells the failure of one endpoint from that of the whole BIG-IP. */
import { DeviceClient } from '../../src/providers/bigip/client.ts';
import { DeviceError } from '../../src/providers/bigip/errors.ts';
import type { RestObject } from '../../src/providers/bigip/reply.ts';
import { TM_URL } from '../../src/providers/bigip/urls.ts';

const MAX_ATTEMPTS = 3;
const RETRY_DELAY_MS = 1_000;
/** The REST service of a BIG-IP takes up to a minute to restart. */
const RECOVERY_TIME_MS = 60_000;

/** A BIG-IP responds to an endpoint that it does not have as if it were still starting. */
export class UnavailableEndpointError extends DeviceError {
  readonly operation: string;

  constructor(operation: string, cause: DeviceError) {
    super(cause.kind, cause.message, { fix: cause.fix, cause });
    this.operation = operation;
  }
}

export class SuiteClient extends DeviceClient {
  override get(path: string): Promise<RestObject | null> {
    return nameEndpointOnFailure('GET', path, super.get(path));
  }

  override list(path: string): Promise<RestObject[]> {
    return nameEndpointOnFailure('GET', path, super.list(path));
  }

  override write(
    method: 'POST' | 'PATCH' | 'DELETE',
    path: string,
    body?: RestObject,
  ): Promise<RestObject | null> {
    return nameEndpointOnFailure(method, path, super.write(method, path, body));
  }

  /** Repeats a request a few times while it fails with a temporary error. */
  async retry<T>(send: () => Promise<T>, isTemporary: (error: Error) => boolean): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await send();
      } catch (error) {
        if (attempt === MAX_ATTEMPTS || !isTemporary(error as Error)) throw error;
        await this.sleep(RETRY_DELAY_MS);
      }
    }
  }

  /** @throws DeviceError if the BIG-IP does not even report its version within a minute */
  async requireResponsiveDevice(): Promise<void> {
    const { clock } = this.access;
    const deadline = clock.monotonicMs() + RECOVERY_TIME_MS;
    for (;;) {
      try {
        await super.get(`${TM_URL}/sys/version`);
        return;
      } catch (error) {
        if (clock.monotonicMs() >= deadline) throw error;
        await this.sleep(RETRY_DELAY_MS);
      }
    }
  }
}

/** Explains why a request failed on a BIG-IP that responds to other requests. */
export function describeRequestFailure(error: unknown): string {
  return error instanceof UnavailableEndpointError
    ? `The endpoint of ${error.operation} is unknown or unavailable.`
    : (error as Error).message;
}

async function nameEndpointOnFailure<T>(
  method: string,
  path: string,
  reply: Promise<T>,
): Promise<T> {
  try {
    return await reply;
  } catch (error) {
    if (!(error instanceof DeviceError && error.kind === 'starting')) throw error;
    throw new UnavailableEndpointError(`${method} ${path.replace(/\?.*$/, '')}`, error);
  }
}
