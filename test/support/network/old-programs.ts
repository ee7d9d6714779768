// Scripts that make the system's programs behave like those of CentOS 7.

/** Up to procps 3.3.11, all that follows the first `=` of an `-o` is the heading of one column. */
export const OLD_PS = `#!/bin/sh
for word; do case $word in *=?*) echo "\${word#*=}"; exec /bin/ps -e -o "\${word%%=*}=";; esac; done
exec /bin/ps "$@"
`;

/** Returns a script that runs a program, but rejects one of its flags. */
export function buildScriptWithoutFlag(program: string, flag: string): string {
  return `#!/bin/sh
for word; do case $word in ${flag}*) echo "Option \\"$word\\" is unknown" >&2; exit 255;; esac; done
exec "$(PATH=/usr/sbin:/usr/bin:/sbin:/bin; command -v ${program})" "$@"
`;
}
