// A kubeconfig with `auth-provider: oidc` holds an ID token, and usually a refresh token that renews it. Many issuers replace the refresh
// token whenever it is used. flannel-bigip does not write kubeconfigs, so kubectl would lose the new one. Only kubectl may therefore renew
// the ID token, and the client library, which would try to, must not get these settings.

import type { KubeConfig, User } from '@kubernetes/client-node';
import { CliError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../util/clock.ts';
import { parseJsonObject } from '../../../util/json-object.ts';

type Authenticator = Parameters<KubeConfig['addAuthenticator']>[0];

/**
 * Creates an authenticator that sends the user's ID token until it expires, and afterwards fails each request with a `CliError`.
 *
 * @param hasOtherCredentials if true, requests are sent without the expired token instead
 * @returns null if the user has no ID token from `auth-provider: oidc`
 */
export function createOidcAuthenticator(
  { authProvider }: User,
  hasOtherCredentials: boolean,
  clock: Clock,
): Authenticator | null {
  const token: unknown = authProvider?.config?.['id-token'];
  if (authProvider?.name !== 'oidc' || typeof token !== 'string' || token === '') return null;

  const expiresAt = readExpiry(token);
  const isRenewable = Boolean(authProvider.config['refresh-token']);
  return {
    isAuthProvider: () => true,
    async applyAuthentication(_, options) {
      const hasExpired = expiresAt !== null && expiresAt < clock.now();
      if (!hasExpired) options.headers = { ...options.headers, Authorization: `Bearer ${token}` };
      else if (!hasOtherCredentials) throw expiredTokenError(expiresAt, isRenewable);
    },
  };
}

/** Reads the claim `exp` of a JSON Web Token (RFC 7519). Returns null if the token does not say when it expires. */
function readExpiry(token: string): Date | null {
  const [, payload = ''] = token.split('.');
  const seconds = parseJsonObject(Buffer.from(payload, 'base64url').toString())?.['exp'];
  return typeof seconds === 'number' ? new Date(seconds * 1000) : null;
}

function expiredTokenError(expiresAt: Date, isRenewable: boolean): CliError {
  return new CliError(`The OIDC token in the kubeconfig expired at ${expiresAt.toISOString()}.`, {
    fix: isRenewable
      ? 'Run `kubectl get nodes`, which renews the token.'
      : 'Log in to the cluster again, because the kubeconfig has no refresh token.',
  });
}
