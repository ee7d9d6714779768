/**
 * Simulates a restricted account. No recording shows how a real BIG-IP treats a partition to which an account has no access, so both
 * possible behaviours are offered.
 */
import { okResponse, restError, type SimulatorResponse } from './responses.ts';

/** The simulator consults this object for every request, so a test can change it at any time. */
export interface AccountRestrictions {
  /** The account may not read the paths that end with one of these texts. */
  deniedPaths?: readonly string[];
  /** The partitions that the account can see besides Common. By default, it sees all of them. */
  partitions?: readonly string[];
  /** Makes the BIG-IP deny each request that would return an object of another partition. By default, it omits those objects. */
  deniesOtherPartitions?: boolean;
  /** True for an LDAP or TACACS account, which has no object in `auth user`. */
  isRemote?: boolean;
  /** The BIG-IP rejects each `$select` that contains this text. */
  rejectedSelect?: string;
  /** The number of objects after which a collection, such as `ltm/pool`, ends. `totalItems` still counts all of them. */
  listLimits?: Readonly<Record<string, number>>;
  /** The largest page that the BIG-IP returns, whatever `$top` requests. */
  maxPageSize?: number;
}

interface AccountSettings {
  readonly user: string;
  readonly role: string;
  readonly restrictions: AccountRestrictions;
}

interface ListedObject {
  readonly name: string;
  readonly fullPath: string;
}

export class RestrictedAccount {
  private readonly settings: AccountSettings;

  constructor(settings: AccountSettings) {
    this.settings = settings;
  }

  /** Handles a request for the account's own definition. Returns null for other requests, and throws if they are denied. */
  handle(method: string, path: string): SimulatorResponse | null {
    const { deniedPaths = [], partitions, isRemote } = this.settings.restrictions;
    if (method === 'GET' && deniedPaths.some((end) => path.endsWith(end))) throw this.#deny(path);

    const [, partition] = /(?:\/~|\/auth\/partition\/)([^~/]+)/.exec(path) ?? [];
    if (method === 'GET' && partition !== undefined && !this.#canSee(partition)) {
      if (this.settings.restrictions.deniesOtherPartitions) throw this.#deny(path);
      throw restError(404, `01020036:3: The requested object (${path}) was not found.`);
    }

    const { user, role } = this.settings;
    if (path !== `/mgmt/tm/auth/user/${user}` || isRemote) return null;
    const partitionAccess = (partitions ?? ['all-partitions']).map((name) => ({ name, role }));
    return okResponse({ name: user, partitionAccess });
  }

  /** Returns the objects of a collection that the account can see. */
  selectVisible<T extends ListedObject>(collection: string, objects: readonly T[]): readonly T[] {
    const visible = objects.filter(({ name, fullPath }) =>
      this.#canSee(collection === 'auth/partition' ? name : (fullPath.split('/')[1] ?? 'Common')),
    );
    if (visible.length < objects.length && this.settings.restrictions.deniesOtherPartitions)
      throw this.#deny(`/mgmt/tm/${collection}`);
    return visible;
  }

  #canSee(partition: string): boolean {
    const { partitions } = this.settings.restrictions;
    return partitions === undefined || partition === 'Common' || partitions.includes(partition);
  }

  #deny(path: string) {
    const user = `https://localhost/mgmt/shared/authz/users/${this.settings.user}`;
    return restError(401, `Authorization failed: user=${user} resource=${path} verb=GET`);
  }
}
