/** The CPU architectures for which an executable is built, as `process.arch` names them. */
export const ARCHITECTURES = ['x64', 'arm64'];

/** Returns an executable's path from the repository root. The native executable has no suffix. */
export const executablePath = (arch) =>
  arch === process.arch ? 'dist/flannel-bigip' : `dist/flannel-bigip-${arch}`;
