import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, it, onTestFinished, vi } from 'vitest';
import { MigrationRecord } from '../../../../../src/commands/migrate/files/migration-record.ts';
import { temporaryFolder } from '../../../../support/cli/process.ts';

it('keeps the entry that follows a write to a full disk', () => {
  const append = vi.spyOn(fs, 'appendFileSync').mockImplementation((file, text) => {
    const fits = !String(text).includes('second');
    fs.writeFileSync(file, fits ? text : text.slice(0, 5), { flag: 'a' });
    if (!fits) throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  });
  // Test files share their modules, so mocking the whole module would depend on their order.
  syncBuiltinESMExports();
  onTestFinished(() => {
    append.mockRestore();
    syncBuiltinESMExports();
  });
  const record = new MigrationRecord({ XDG_STATE_HOME: temporaryFolder() }, 'to-v3');

  record.add('first', '1');
  expect(() => record.add('second', '2')).toThrow('The disk is full.');
  record.add('third', '3');

  expect(record.read()).toEqual({ first: '1', third: '3' });
});
