// The effects of these requests were observed with curl 7.88 and etcd 3.4.23.

import { describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';

const CONFIG = `'{"Network":"10.60.0.0/16","SubnetMax":"10.60.99.0","Backend":{"Type":"vxlan"}}'`;
const KEYS = 'http://127.0.0.1:2379/v2/keys';
const KEY = `${KEYS}/coreos.com/network/config`;
const WITHOUT_FIELD = `curl -s -X PUT ${KEY} -d ${CONFIG}`;
const POST = `curl ${KEY} -d value=${CONFIG}`;
const PUT = `${POST} -XPUT`;
const JSON_HEADER = `-H 'Content-Type: application/json'`;

const validate = (script: string, ...args: string[]) =>
  runCliFast(['validate', 'setup.sh', ...args], {
    cwd: temporaryFolder({ 'setup.sh': `#!/bin/sh\n${script}\n` }),
  });

describe('a request that does not store the config is a warning, and fails --strict', () => {
  it.each([
    [WITHOUT_FIELD, 'without value='],
    [`sudo /usr/bin/curl -sSLXPUT ${KEY} -d${CONFIG}`, 'without value='],
    [`curl --request PUT "${KEY}?prevExist=false" --data-binary ${CONFIG}`, 'without value='],
    [`curl -XPUT ${KEY} --data-urlencode ${CONFIG}`, 'without value='],
    [`curl -XPUT --cacert "$CA" "$ETCD/v2/keys/plant/config" -d ${CONFIG}`, 'without value='],
    [`${PUT} ${JSON_HEADER}`, 'only from a form'],
    [`curl -XPUT ${KEY} -d config=${CONFIG}`, 'without value='],
    [`curl -XPUT ${KEY} -d Value=${CONFIG}`, 'without value='],
    [`curl -XPUT ${KEY} -d values=${CONFIG}`, 'without value='],
    [`curl -X PUT ${KEY} -F value=${CONFIG}`, 'as a multipart form'],
    [`curl -XPUT ${KEY} --form value=${CONFIG} -F prevExist=false`, 'as a multipart form'],
    [`curl -XPUT ${KEY} --form-string value=${CONFIG}`, 'as a multipart form'],
    [`curl ${KEY} -F value=${CONFIG}`, 'as a POST'],
    [POST, 'as a POST'],
    [`${PUT} -X POST`, 'as a POST'],
  ])('%s', async (script, cause) => {
    expect(await validate(script)).toEndWith(0, {
      stdout: [cause, '[curl-request]', '1 warning'],
    });
    expect(await validate(script, '--strict')).toEndWith(3, {
      stdout: [cause, '[curl-request]', '1 error'],
    });
  });
});

describe('a request that works, or whose effect is not certain, gets no warning', () => {
  it.each([
    PUT,
    `${POST} -sX PUT`,
    `${POST} --request PUT`,
    `${POST} -XPOST -XPUT`,
    `${PUT} -H 'Accept: application/json'`,
    `${PUT} -H 'Content-Type: application/x-www-form-urlencoded' ${JSON_HEADER}`,
    `curl -XPUT ${KEY} --data-urlencode value=${CONFIG}`,
    `curl -XPUT ${KEY} -d 'prevExist=false&value='${CONFIG}`,
    `${PUT} -d prevValue=${CONFIG}`,
    `curl -XPUT ${KEY} -d "$FIELD"=${CONFIG}`,
    `curl -XPUT "${KEY}?value=$ENCODED" -F value=${CONFIG}`,
    `${PUT} -F value=${CONFIG}`,
    `${PUT}\ncurl -XPUT ${KEYS}/shop/config -F value='{"theme":"dark"}'`,
    `${WITHOUT_FIELD} --data-urlencode value@config.json`,
    `${WITHOUT_FIELD} -d "$FIELDS"`,
    `curl -XPUT "${KEY}?value=$ENCODED" -d ${CONFIG}`,
    `curl -XPUT "${KEY}?$QUERY" -d ${CONFIG}`,
    `${PUT}\ncurl -XPUT ${KEY} -d @form.txt`,
    `${PUT}\ncurl -XPUT ${KEY} -d '{{ form }}'`,
    `${PUT}\ncurl -s ${KEY}`,
    `${PUT}\ncurl -G ${KEY} -d wait=true`,
    `${PUT}\ncurl ${KEYS}/shop/config -d value='{"theme":"dark"}'`,
    `${PUT}\n# ${POST}`,
    `curl http://127.0.0.1:2379/v3/kv/put -d ${CONFIG}`,
    `${POST} $OPTIONS`,
    `${POST} -s$OPTIONS`,
    `${POST} "$@"`,
    `${POST} -X "$METHOD"`,
    `${POST} -K options.txt`,
    `OPTIONS='-s -XPUT'\n${POST} $OPTIONS`,
    `METHOD=POST\nload() { . ./settings; }\nload\n${POST} -X $METHOD`,
    `$CURL ${KEY} -d value=${CONFIG}`,
    `curl() { command curl -XPUT "$@"; }\n${POST}`,
    `alias curl='curl -XPUT'\n${POST}`,
    `echo 'request = PUT' > ~/.curlrc\n${POST}`,
    `echo ${POST}`,
  ])('%s', async (script) => {
    expect(await validate(script, '--strict')).toEndWith(0, { stdout: ['0 warnings'] });
  });
});

describe('the warning about a request', () => {
  it('names every change that the request needs', async () => {
    expect(await validate(`curl ${KEY} ${JSON_HEADER} -d ${CONFIG}`)).toEndWith(0, {
      stdout: ['-X PUT', 'value=', 'Remove the Content-Type header', '1 warning'],
    });
  });

  it('points at the command if the config is in a variable', async () => {
    expect(await validate(`JSON=${CONFIG}\ncurl -XPUT ${KEY} -d "$JSON"`)).toEndWith(0, {
      stdout: ['setup.sh:3:1: warning'],
    });
  });

  it.each([
    [WITHOUT_FIELD.replace('0.0/16', '0.1/16'), '[host-bits]'],
    [`curl ${KEY} -d "value=$1"`, 'Nothing in this file could be checked'],
  ])('does not replace the error of %s', async (script, error) => {
    expect(await validate(script)).toEndWith(3, { stdout: ['[curl-request]', error] });
  });

  it('can be ignored', async () => {
    expect(await validate(POST, '--ignore', 'curl-request', '--strict')).toEndWith(0, {
      stdout: ['0 warnings, 1 ignored'],
    });
  });
});

it('passes with --strict a working request beside a ConfigMap with the same SubnetMax', async () => {
  const configMap = `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: kube-flannel-cfg\ndata:\n  net-conf.json: |\n    ${CONFIG.slice(1, -1)}\n`;
  const cwd = temporaryFolder({ 'setup.sh': `#!/bin/sh\n${PUT}\n`, 'flannel.yaml': configMap });
  const args = ['setup.sh', 'flannel.yaml', '--strict', '--bigip-subnet', '10.60.100.0/24'];
  expect(await runCliFast(['validate', ...args], { cwd })).toEndWith(0, {
    stdout: ['[key-unread]', '[unused-option]', '2 warnings'],
  });
});
