/**
 * The gzip level of the tarballs and packages. It compresses the executable in half the time of the
 * default level 6, and the result is 2% larger.
 */
export const GZIP_LEVEL = 4;

/** The npm package has no executable, so the best compression costs little time. */
export const NPM_GZIP_LEVEL = 9;
