import type { AccountRestrictions } from './restrictions.ts';

/** A request that the simulator received, with the status of its response. */
export interface BigIpRequest {
  readonly method: string;
  /** The decoded path without the query, e.g. `/mgmt/tm/net/self/~Common~x`. */
  readonly path: string;
  /** The path and the query, as they were sent. */
  readonly url: string;
  readonly auth: 'basic' | 'token' | 'none';
  /** The HTTP status, or `reset` if the connection was reset or no response has been sent yet. */
  readonly status: number | 'reset';
  /** The size of the response's body. It is 0 until a response has been sent. */
  readonly responseBytes: number;
}

/** A fault to inject into future requests. */
export interface BigIpFault {
  /** The HTTP method to match. Defaults to any method. */
  readonly method?: string;
  /** A substring of the paths to match. Defaults to any path. */
  readonly path?: string;
  /** The number of matching requests that fail. Defaults to 1. */
  readonly times?: number;
  /**
   * How the request fails.
   *
   * `hang` never responds. `role` is the error for an action that the user's role does not permit.
   * `503-task` is the response while AS3 is busy. `400-vlan-not-ready` rejects a self IP whose VLAN
   * has only just joined a route domain.
   *
   * Apache sends `502-page` if the REST daemon exits during the request. It also sends `401-page`,
   * occasionally even for a valid token, and `403-page` to a client that is not in `sys httpd allow`.
   *
   * `200-ignored` reports success without executing the request.
   *
   * `401-refused` is the response to a login with a wrong password, or to any login while TACACS or
   * LDAP is unavailable. `401-provider` is the response to a login on some 11.6 versions.
   */
  readonly answer:
    | '200-ignored'
    | '400-vlan-not-ready'
    | '403-page'
    | '503-html'
    | '503-json'
    | '503-task'
    | '500-mcpd'
    | '500-timeout'
    | '502-page'
    | '404-starting'
    | '401-no-auth'
    | '401-dead-token'
    | '401-page'
    | '401-starting'
    | '401-refused'
    | '401-provider'
    | 'reset'
    | 'redirect'
    | 'html-200'
    | 'hang'
    | 'role';
  /** Executes the request first, so that only its response is lost. */
  readonly afterwards?: boolean;
}

export interface BigIpOptions {
  /**
   * The TMOS version. Defaults to 17.5.1. Before 12.1, FDB records are inline. Before 12.0, a token
   * does not permit writes.
   */
  readonly version?: string;
  readonly hostname?: string;
  readonly user?: string;
  readonly password?: string;
  /** Disables bash for all users, as on hardened devices. */
  readonly disableBash?: boolean;
  /** Includes a tunnel's MAC in its statistics. No recording of a real device confirms this. */
  readonly showsMac?: boolean;
  /** `resource-admin` may not use bash, `manager` may only read, `none` may not use REST. */
  readonly role?: 'administrator' | 'resource-admin' | 'manager' | 'none';
  /** Substrings of the paths that the accounts in `auth/user` may not read. Only a `resource-admin` among them can write. */
  readonly deniedToReaders?: readonly string[];
  readonly restrictions?: AccountRestrictions;
  /** Adds a new tunnel to the default route domain of its partition. No recording of a real device confirms this. */
  readonly addsTunnelsToRouteDomain?: boolean;
  /** Refuses to delete a self IP while a static ARP entry lies in its network. No recording shows whether a real device does. */
  readonly arpEntriesBlockSelfIpDeletion?: boolean;
  /**
   * Whether a new tunnel outside /Common joins route domain 0 by itself, which is the default. Otherwise, it gets no self IP until a client
   * adds it to the VLAN list. No recording shows what a real device does.
   */
  readonly joinsRouteDomainZero?: boolean;
  /** Whether the role `resource-admin` may save the configuration, which is the default. No recording shows what a real device does. */
  readonly letsResourceAdminSave?: boolean;
  /** Switches on `accept-ip-options` whenever a tunnel is created. It is unknown which releases do this. */
  readonly tunnelsEnableIpOptions?: boolean;
  /** The hostname of the HA peer. */
  readonly peer?: string | null;
  /** The management address of the HA peer. By default, none is reported. */
  readonly peerAddress?: string;
  /**
   * The loopback address to listen on. The certificate is valid only for the default, 127.0.0.1.
   */
  readonly address?: string;
  readonly failoverState?: 'active' | 'standby';
  /** How many reads of a new tunnel through bash do not show its MAC yet. Defaults to 1. */
  readonly macDelay?: number;
  /** The MACs to assign to new tunnels, in order. Further MACs are generated. */
  readonly macs?: readonly string[];
  /** The address of the preconfigured self IP. */
  readonly underlay?: string;
  /**
   * How long a save takes, in milliseconds. Defaults to 0. Disconnecting does not cancel a save.
   */
  readonly saveTime?: number;
  /** For how many milliseconds Apache rejects a new token with an HTML 401 (F5 bug 1108181). Defaults to 0. */
  readonly tokenDelay?: number;
  /** Returns the monotonic time in milliseconds for `tokenDelay`, so that a test can supply its clock. */
  readonly now?: () => number;
  /** Returns how many milliseconds it takes to list this number of objects of a collection, e.g. `ltm/virtual`. Defaults to 0. */
  readonly listTime?: (collection: string, objectCount: number) => number;
  /** Uses a self-signed server certificate instead of one signed by the test CA. */
  readonly selfSigned?: boolean;
  readonly certificate?: 'server' | 'misnamed' | 'expired';
  /** Disables token authentication, so that the login path returns 404. */
  readonly noTokens?: boolean;
  /** Rejects a login with the right password, because that password has expired. */
  readonly isPasswordExpired?: boolean;
  readonly port?: number;
  /**
   * Decides whether an address, including its route domain, replies to `util ping`. By default all
   * do. Return a string to reply from that address instead, as happens behind SNAT.
   */
  readonly isAnswering?: (address: string) => boolean | string | Promise<boolean>;
  /** Whether Declarative Onboarding is installed. */
  readonly hasOnboarding?: boolean;
  /** Whether a description may contain text that looks like an HTML tag. */
  readonly acceptsTagLikeText?: boolean;
}

export type RequestHook = (request: {
  readonly method: string;
  readonly path: string;
}) => Promise<void> | void;

/** A JSON object with arbitrary fields. */
export type JsonFields = Record<string, unknown>;

/** A running BIG-IP simulator, with methods for tests to inspect and manipulate it. */
export interface BigIpSimulator {
  /** `https://127.0.0.1:PORT` */
  readonly url: string;
  /** The path of the PEM file to trust: the CA, or the self-signed certificate. */
  readonly ca: string;
  /** SHA-256 of the server certificate, `AA:BB:...` */
  readonly fingerprint: string;
  /** The path of the PEM file of a CA that did not sign the server certificate. */
  readonly otherCa: string;
  readonly user: string;
  readonly password: string;
  /** All requests so far, in order of arrival. */
  readonly requests: readonly BigIpRequest[];
  /** The arguments of all bash commands that were requested so far. */
  readonly shellCommands: readonly string[];
  /** The tokens that are currently valid. */
  readonly tokens: ReadonlySet<string>;
  /** All tokens that were ever issued. */
  readonly issued: readonly string[];
  /** How often the configuration was saved. */
  readonly saves: number;
  /** Returns all objects of a collection, e.g. `net/arp` or `net/fdb/tunnel/~Common~t/records`. */
  list(collection: string): JsonFields[];
  /** Creates or replaces an object, bypassing the API. Omitted fields get their defaults. */
  put(collection: string, object: JsonFields): void;
  /** Deletes an object such as `net/self/~Common~x`, bypassing the API. */
  drop(path: string): void;
  macOf(tunnelFullPath: string): string | null;
  /** Returns the value of a DB variable. */
  db(name: string): string;
  fail(fault: BigIpFault): void;
  /** Sets a hook that is called before each request is executed. */
  before(hook: RequestHook | null): void;
  /**
   * Simulates automatic ConfigSync: route changes in folders with a device group are copied to the
   * peer.
   */
  syncTo(peer: BigIpSimulator): void;
  /** Issues additional tokens, as if the same user had other sessions. */
  addTokens(count: number): void;
  /** Saves the running configuration without a request. */
  save(): void;
  /** Discards unsaved changes and invalidates all tokens. */
  reboot(): void;
  /** Accepts connections again after `stop`, on the same port. */
  listen(): Promise<void>;
  stop(): Promise<void>;
}

/** The simulator's options with all defaults applied. */
export type SimulatorSettings = Required<BigIpOptions>;

/** A parsed request, as passed to the handlers. */
export interface ParsedRestRequest {
  readonly method: string;
  /** The URL-decoded path. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly body: JsonFields;
}
