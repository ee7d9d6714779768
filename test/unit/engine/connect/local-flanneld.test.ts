import { expect, it } from 'vitest';
import { omitOverriddenSettings } from '../../../../src/engine/connect/local-flanneld.ts';
import type { Runtime } from '../../../../src/io/output/runtime.ts';

const CONNECTION = { endpoints: 'https://10.1.10.151:2379', ca: '/etc/flannel/ca.pem' };
const FLANNELD = { ...CONNECTION, user: 'flannel', password: 'secret' };

const createRuntime = (env: Runtime['env'] = {}) => ({ env, cwd: '/' }) as Runtime;

it("inherits all of flanneld's settings if the user has set none", () => {
  expect(omitOverriddenSettings(FLANNELD, {}, {}, createRuntime())).toEqual(FLANNELD);
});

it("does not use flanneld's password for a user from a flag or the site file", () => {
  expect(omitOverriddenSettings(FLANNELD, {}, { user: 'alice' }, createRuntime())).toEqual(
    CONNECTION,
  );
  expect(omitOverriddenSettings(FLANNELD, { user: 'alice' }, {}, createRuntime())).toEqual(
    CONNECTION,
  );
});

it("prefers the site file's password file to flanneld's password", () => {
  expect(
    omitOverriddenSettings(FLANNELD, { passwordFile: 'password' }, {}, createRuntime()),
  ).toEqual({ ...CONNECTION, user: 'flannel' });
});

it("prefers a variable of etcdctl v2 to flanneld's setting", () => {
  const runtime = createRuntime({ ETCDCTL_CA_FILE: 'mine.pem' });
  expect(omitOverriddenSettings(FLANNELD, {}, {}, runtime)).not.toHaveProperty('ca');
});
