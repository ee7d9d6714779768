import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';

/** Keeps the process from crashing if its terminal is closed, as by a dropped ssh session, so that the command can stop in order. */
export function tolerateClosedTerminal(): void {
  const terminals = [process.stdin, process.stdout, process.stderr].filter(({ isTTY }) => isTTY);

  // Each use of a closed terminal fails with EIO. A listener would not do, because readline rethrows the errors of its input.
  for (const terminal of terminals as NodeJS.EventEmitter[]) {
    const emit = terminal.emit.bind(terminal);
    terminal.emit = (event, ...args) => {
      const isClosed = event === 'error' && args[0]?.code === 'EIO';
      return isClosed || emit(event, ...args);
    };
  }

  // At exit, Node.js restores the terminal's settings, and dumps core if that fails. It skips a closed descriptor.
  process.on('exit', () => {
    for (const { fd } of terminals) if (!isatty(fd)) closeSync(fd);
  });
}
