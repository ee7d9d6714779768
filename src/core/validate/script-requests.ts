// etcd's v2 API sets a key only to the form field `value` of a PUT. It also accepts a POST, and a PUT without that field, so a
// script can succeed without storing its network config.

import { type FileFinding, fileWarning } from '../model/finding.ts';
import { FLANNEL_PREFIX } from './config-keys.ts';
import { mentionsNetworkConfigKeys } from './detect.ts';
import type { CurlRequest } from './shell/curl-request.ts';

const CONFIG_URL = /\/v2\/keys(?<prefix>\/[^?]{0,500})\/config(?:\?(?<query>.*))?$/;

/** Matches a parameter of a write that cannot carry the config. */
const OTHER_PARAMETER = /^(?:ttl|prevExist|prevIndex|prevValue)=/;

const VALUE_FIELD = /^value[=@]/;

/** Matches a JSON object, with or without the name of a field before it. */
const JSON_FIELD = /^(?:\w+=)?\s*\{\s*"/;

const MISTAKES = {
  post: {
    message:
      'curl sends the network config as a POST, so etcd creates a folder named config, or rejects the request if that key has a value.',
    fix: 'Use -X PUT. If etcd has already created the folder, delete it first.',
  },
  missingField: {
    message: 'curl sends the network config without value=, so etcd gets an empty value.',
    fix: `Send the JSON in the field named value: -d value='{"Network": ...}'.`,
  },
  // curl's `-F` sends a multipart form, for which etcd 3.4 stores an empty value.
  multipart: {
    message:
      'curl sends the network config as a multipart form, so etcd 3.4 stores an empty value.',
    fix: 'Replace -F with --data-urlencode, as in --data-urlencode value=JSON or --data-urlencode value@FILE.',
  },
  contentType: {
    message:
      'curl sends the network config as application/json. etcd reads the value only from a form, so it gets an empty value.',
    fix: 'Remove the Content-Type header.',
  },
};

/** Warns about a request that sends a network config to etcd's v2 API, and is certain not to store it. */
export function checkCurlRequest(request: CurlRequest): FileFinding[] {
  const { program, method, headers, formParts } = request;
  const field = findConfigField(request);
  if (field === null || !['PUT', 'POST'].includes(method)) return [];

  const contentType = headers.find((header) => /^content-type:/i.test(header));
  const mistakes = [
    ...(method === 'POST' ? [MISTAKES.post] : []),
    ...(VALUE_FIELD.test(field) ? [] : [MISTAKES.missingField]),
    ...(formParts.length > 0 ? [MISTAKES.multipart] : []),
    ...(contentType?.includes('application/json') ? [MISTAKES.contentType] : []),
  ];
  const [firstMistake] = mistakes;
  if (firstMistake === undefined) return [];

  const fixes = mistakes.map(({ fix }) => fix).join(' ');
  const span = program.span({ start: 0, end: program.text.length });
  return [{ ...fileWarning('curl-request', '', firstMistake.message, fixes), span }];
}

/** Returns the field of the body that has flannel's config. Returns null if there is none, or if another parameter may have it too. */
function findConfigField({ url, data, formParts }: CurlRequest): string | null {
  const { prefix, query = '' } = CONFIG_URL.exec(url)?.groups ?? {};
  const mayHaveConfig = (field: string) => field !== '' && !OTHER_PARAMETER.test(field);
  const listCandidates = (form: string) => form.split('&').filter(mayHaveConfig);
  const [field = '', ...otherFields] = [
    ...data.flatMap(listCandidates),
    ...formParts.filter(mayHaveConfig),
  ];
  if (prefix === undefined || otherFields.length + listCandidates(query).length > 0) return null;

  const isValueOrJson = VALUE_FIELD.test(field) || JSON_FIELD.test(field);
  const isForFlannel = FLANNEL_PREFIX.test(prefix) || mentionsNetworkConfigKeys(field);
  return isValueOrJson && isForFlannel ? field : null;
}
