import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import type { addAndRollBack } from './add.ts';
import { LAB_TIMEOUT_MS } from './time-limits.ts';

describe.concurrent('an etcd that requires client certificates', skipWithoutV2Store(), () => {
  it.each(['v2', 'v3'])(
    'lets a pod reach the BIG-IP after add on the %s store, and has its old keys after the printed rollback',
    async (api) => {
      const args = ['scripts/test/lab.mjs', '--add', api];
      const { stdout } = await promisify(execFile)(process.execPath, args);
      const result: Awaited<ReturnType<typeof addAndRollBack>> = JSON.parse(stdout);

      expect(result.before.flows).toMatchObject({ podToBigIp: false, podToPod: true });
      expect(result.add).toMatchObject({ code: 0, stdout: expect.stringContaining(`etcd ${api}`) });
      expect(result.afterAdd.flows).toMatchObject({ podToBigIp: true, bigIpToPod: true });

      expect(result.rollbackCommand).not.toMatch(/&&|\.json/);
      expect(result.rollback).toMatchObject({ code: 0 });
      expect(result.afterRollback).toEqual(result.before);
    },
    LAB_TIMEOUT_MS,
  );
});
