import type { SourceKind } from '../source.js'

/** Entries that configuration files declare. */
export const fileKind: SourceKind = {
  name: 'file',
  isDeclarative: true,
  defaultToken: 'configFileServiceRegistration',
  // Validation has already applied enable_local_script_checks, where it can name the position.
  allowsScripts: () => true,
  describe: at => (at === undefined ? 'file' : `${at.file}:${at.line}`),
}
