/**
 * Packages that are not bundled. All others are, because resolving and reading their 400 files would add a third of the
 * agent's startup time. lmdb has a native module, src/lib/lazy-packages.ts loads re2js and yaml on first use, and
 * cosmiconfig loads typescript only for a file type that muster does not read.
 */
export const unbundled = ['lmdb', 're2js', 'yaml', 'typescript']
