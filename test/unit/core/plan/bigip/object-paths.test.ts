import { expect, it } from 'vitest';
import { getObjectName, getParentFolder } from '../../../../../src/core/model/bigip/full-paths.ts';

it.each([
  ['/Common', '10.244.1.0/24'],
  ['/Common', 'fd00:10:244::%2/64'],
  ['/LOCAL_ONLY', 'pods_10.244.1.0/24'],
  ['/Common/net.app', 'r2'],
  ['/Common/net.app', '10.244.1.0%1/24'],
])('splits a full path into the folder %s and the name %s', (folder, name) => {
  const path = `${folder}/${name}`;
  expect([getParentFolder(path), getObjectName(path)]).toEqual([folder, name]);
});
