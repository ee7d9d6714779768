/** Matches `flanneld`, and the names that its releases are downloaded or kept under, such as `flanneld-amd64` and `flanneld-v0.12.0`. */
const RELEASE_NAME = /^flanneld([-_](linux|amd64|arm(64)?|ppc64le|s390x|riscv64|v?\d[\d.]*))*$/;

export function isFlanneldReleaseName(fileName: string): boolean {
  return RELEASE_NAME.test(fileName);
}

/** Returns whether a unit's program has one of flanneld's names, unlike a wrapper script such as `flanneld-start`. */
export function isFlanneldProgram(program: string): boolean {
  const fileName = program.slice(program.lastIndexOf('/') + 1);
  return fileName === 'flannel' || isFlanneldReleaseName(fileName);
}
