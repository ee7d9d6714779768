// The command line in an installed systemd unit or Deployment is stored data: it runs at the next boot, with whichever release is
// installed then. Release 0.1 generated three command lines whose syntax is otherwise gone.

/** Returns the current form of a command line that release 0.1 installed. Returns any other command line unchanged. */
export function upgradeInstalledCommandLine(argv: readonly string[]): readonly string[] {
  const [command, firstFlag, ...otherWords] = argv;
  const hasFlag = (flag: string) => argv.some((word) => word.split('=')[0] === flag);

  if (command === 'pin-mac' && firstFlag === '--state-dir') return ['node', ...argv];

  // With `--node` or `--only`, the current command would select more than the installed one did.
  if (command === 'annotate' && firstFlag === '--self' && !hasFlag('--node')) {
    return ['node', 'annotate', ...otherWords];
  }
  if (command === 'watch' && !hasFlag('--only')) {
    return argv.map((word) => (word === '--keep=annotations' ? '--only=nodes' : word));
  }
  return argv;
}
