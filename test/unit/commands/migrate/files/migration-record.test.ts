import { appendFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { MigrationRecord } from '../../../../../src/commands/migrate/files/migration-record.ts';
import { temporaryFolder } from '../../../../support/cli/process.ts';

vi.mock('node:fs', { spy: true });

it('keeps the entry that follows a write to a full disk', async () => {
  const realFs = await vi.importActual<typeof import('node:fs')>('node:fs');
  vi.mocked(appendFileSync).mockImplementation((file, text) => {
    const fits = !String(text).includes('second');
    realFs.writeFileSync(file, fits ? text : text.slice(0, 5), { flag: 'a' });
    if (!fits) throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  });
  const record = new MigrationRecord({ XDG_STATE_HOME: temporaryFolder() }, 'to-v3');

  record.add('first', '1');
  expect(() => record.add('second', '2')).toThrow('The disk is full.');
  record.add('third', '3');

  expect(record.read()).toEqual({ first: '1', third: '3' });
});
