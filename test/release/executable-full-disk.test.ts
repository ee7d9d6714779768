import path from 'node:path';
import { describe } from 'vitest';
import { testFullDisk } from '../support/cli/full-disk.ts';

describe('the executable on a full disk', () => testFullDisk([path.resolve('dist/flannel-bigip')]));
