import { randomBytes } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import type { SimulatorConfiguration } from './configuration.ts';
import { isTmosAtLeast } from './parsing.ts';
import {
  accessDeniedError,
  okResponse,
  pathNotRegisteredError,
  restError,
  SimulatorError,
  type SimulatorResponse,
  UNAUTHORIZED,
} from './responses.ts';
import type { BigIpRequest, JsonFields, ParsedRestRequest, SimulatorSettings } from './types.ts';

const TOKENS_PATH = '/mgmt/shared/authz/tokens';
const LOGIN_PATH = '/mgmt/shared/authn/login';
const SAVE_PATH = '/mgmt/tm/sys/config';
const MAX_TOKENS_PER_USER = 100;

/** Returns the authentication method that a request uses. */
export function detectAuthMethod(headers: IncomingHttpHeaders): BigIpRequest['auth'] {
  if (headers['x-f5-auth-token'] !== undefined) return 'token';
  return /^Basic /i.test(headers.authorization ?? '') ? 'basic' : 'none';
}

/** Authenticates the simulator's main user and the accounts in `auth/user`, and manages their tokens. */
export class Sessions {
  private readonly settings: SimulatorSettings;
  private readonly configuration: SimulatorConfiguration;
  readonly tokens = new Set<string>();
  readonly issued: string[] = [];
  readonly #issuedAtByToken = new Map<string, number>();
  readonly #readersByToken = new Map<string, string>();

  constructor(settings: SimulatorSettings, configuration: SimulatorConfiguration) {
    this.settings = settings;
    this.configuration = configuration;
  }

  /** Issues a token without checking the limit on active tokens. */
  issueToken(): string {
    const token = randomBytes(13).toString('hex').toUpperCase();
    this.tokens.add(token);
    this.issued.push(token);
    this.#issuedAtByToken.set(token, this.settings.now());
    return token;
  }

  /**
   * Authenticates a request, and handles it if it is a login or logout. Returns null for other
   * requests. Throws if the user is not authenticated or not authorized.
   */
  handle(call: ParsedRestRequest, headers: IncomingHttpHeaders): SimulatorResponse | null {
    if (call.path === LOGIN_PATH) return this.#logIn(call);
    this.#authenticate(call, headers);
    this.#authorizeReader(call, headers);
    if (!call.path.startsWith(`${TOKENS_PATH}/`)) return null;
    this.tokens.delete(call.path.slice(TOKENS_PATH.length + 1));
    return okResponse({});
  }

  #logIn({ path, body }: ParsedRestRequest): SimulatorResponse {
    const { user, password, noTokens } = this.settings;
    if (noTokens) throw pathNotRegisteredError(path);
    const reader = this.configuration.get('auth/user', String(body['username']));
    const isKnownUser = reader !== null || body['username'] === user;
    if (!isKnownUser || body['password'] !== (reader?.['password'] ?? password)) {
      throw wrongPasswordError();
    }
    // Only the start of this message is known from a real device.
    if (this.settings.isPasswordExpired)
      throw restError(401, 'Authentication failed: Password expired. Set a new password.');
    if (this.tokens.size >= MAX_TOKENS_PER_USER) {
      throw restError(400, `Bad Request: user ${user} has reached maximum active login tokens`);
    }
    const token = this.issueToken();
    if (reader !== null) this.#readersByToken.set(token, reader.name);
    return okResponse({ username: body['username'], token: { token, timeout: 1200 } });
  }

  #authenticate(call: ParsedRestRequest, headers: IncomingHttpHeaders): void {
    const { user, password, role, version } = this.settings;
    const isWrite = call.method !== 'GET' && call.path.startsWith('/mgmt/tm');
    if (detectAuthMethod(headers) === 'token') {
      this.#checkToken(String(headers['x-f5-auth-token']));
      if (isWrite && !isTmosAtLeast(version, 12)) throw this.#unauthorized(call);
    } else {
      const expectedCredentials = Buffer.from(`${user}:${password}`).toString('base64');
      if (headers.authorization !== `Basic ${expectedCredentials}`)
        throw new SimulatorError(UNAUTHORIZED);
    }
    if (role === 'none') throw this.#unauthorized(call);
    if (isWrite && role === 'manager') throw accessDeniedError(user, 'create', call.path);
    if (role === 'resource-admin' && this.#isDeniedToResourceAdmin(call.path))
      throw this.#unauthorized(call);
  }

  #isDeniedToResourceAdmin(path: string): boolean {
    return path === SAVE_PATH && !this.settings.letsResourceAdminSave;
  }

  #checkToken(token: string): void {
    if (!this.tokens.has(token)) throw invalidTokenError();
    const ageMs = this.settings.now() - (this.#issuedAtByToken.get(token) ?? 0);
    if (ageMs < this.settings.tokenDelay) throw new SimulatorError(UNAUTHORIZED);
  }

  #authorizeReader({ method, path }: ParsedRestRequest, headers: IncomingHttpHeaders): void {
    const reader = this.#readersByToken.get(String(headers['x-f5-auth-token']));
    if (reader === undefined) return;
    const grants = this.configuration.get('auth/user', reader)?.['partitionAccess'] ?? [];
    const isResourceAdmin = (grants as JsonFields[]).some(({ role }) => role === 'resource-admin');
    if (isResourceAdmin && !this.#isDeniedToResourceAdmin(path)) return;
    const isWrite = method !== 'GET' && path.startsWith('/mgmt/tm');
    const isDenied = isWrite || this.settings.deniedToReaders.some((part) => path.includes(part));
    if (isDenied) throw accessDeniedError(reader, 'the necessary', path);
  }

  /** Creates the error for a user whose role does not permit this type of request. */
  #unauthorized({ method, path }: ParsedRestRequest): SimulatorError {
    const user = `https://localhost/mgmt/shared/authz/users/${this.settings.user}`;
    return restError(401, `Authorization failed: user=${user} resource=${path} verb=${method}`);
  }
}

export function wrongPasswordError(): SimulatorError {
  return restError(401, 'Authentication failed.');
}

export function invalidTokenError(): SimulatorError {
  return restError(401, 'X-F5-Auth-Token does not exist.');
}
