// In the bundle, etcd3 imports this module instead of @grpc/proto-loader. etcd3 loads rpc.proto from its package folder, but the bundle
// has no such folder. build.mjs therefore parses that file, and defines import.meta.etcdProtoJson as the result.
import path from 'node:path';
import { fromJSON } from '@grpc/proto-loader';

export function loadSync(file, options) {
  if (path.basename(file) !== 'rpc.proto') throw new Error(`The bundle does not contain ${file}.`);
  return fromJSON(JSON.parse(import.meta.etcdProtoJson), options);
}
