import type { CliError } from '../../core/model/errors.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { writeWrapped } from '../../io/output/terminal/write-wrapped.ts';

/** Limits the password prompts, because servers lock an account after repeated failures. */
const MAX_ATTEMPTS = 3;

/**
 * Credentials that are loaded once and used for several servers. If a password that was entered at
 * a prompt is rejected, the user is prompted again.
 */
export class SharedCredentials<T extends object> {
  readonly load: () => Promise<T>;
  readonly isPrompted: boolean;
  readonly runtime: Runtime;
  #current: Promise<T> | null = null;
  readonly #rejected = new Set<T>();

  /**
   * @param load loads or prompts for the credentials; it must return a new object on each call
   * @param isPrompted true if `load` prompts for the password
   */
  constructor(load: () => Promise<T>, isPrompted: boolean, runtime: Runtime) {
    this.load = load;
    this.isPrompted = isPrompted;
    this.runtime = runtime;
  }

  get(): Promise<T> {
    this.#current ??= this.load();
    return this.#current;
  }

  /**
   * Returns new credentials after a server rejected the previous ones.
   *
   * @throws the given `error` if the password was not prompted for, or no attempts remain
   */
  async getAfterRejection(rejected: T, error: CliError): Promise<T> {
    if (!this.isPrompted) throw error;

    // If several servers reject the same password, the user is prompted only once.
    if (!this.#rejected.has(rejected)) {
      this.#rejected.add(rejected);
      if (this.#rejected.size < MAX_ATTEMPTS) {
        writeWrapped(this.runtime.stderr, `${error.message} Try again.`, this.runtime.env);
        this.#current = this.load();
      }
    }

    const credentials = await this.get();
    if (this.#rejected.has(credentials)) throw error;
    return credentials;
  }
}
