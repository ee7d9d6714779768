/** The temporary local accounts with which the suite tests roles. None of them can use a shell. */
import { randomUUID } from 'node:crypto';

export interface TestAccount {
  readonly name: string;
  readonly role: 'auditor' | 'guest' | 'resource-admin';
  /** The partition to which the account has access. */
  readonly partition: 'all-partitions' | 'Common';
}

export const AUDITOR: TestAccount = {
  name: 'flannel-test-auditor',
  role: 'auditor',
  partition: 'all-partitions',
};
export const GUEST: TestAccount = {
  name: 'flannel-test-guest',
  role: 'guest',
  partition: 'all-partitions',
};
/** This account is a Guest, because a BIG-IP gives every Auditor access to all partitions. */
export const COMMON_GUEST: TestAccount = {
  name: 'flannel-test-common',
  role: 'guest',
  partition: 'Common',
};
/** This is the only account that may change the configuration. The suite uses it only to save. */
export const RESOURCE_ADMIN: TestAccount = {
  name: 'flannel-test-resource-admin',
  role: 'resource-admin',
  partition: 'all-partitions',
};
export const ACCOUNTS = [AUDITOR, GUEST, COMMON_GUEST, RESOURCE_ADMIN];

/** The password has every class of character that a password policy can require. It is never stored or printed. */
export const ACCOUNT_PASSWORD = `AZ-az-09-${randomUUID()}`;

/** Returns an account as tmsh names it. */
export function nameAccount({ name }: TestAccount): string {
  return `auth user ${name}`;
}
