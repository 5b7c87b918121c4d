import type { SourceKind } from '../source.js'

export const fileKind: SourceKind = {
  name: 'file',
  isDeclarative: true,
  defaultToken: 'configFileServiceRegistration',
  // Validation has already applied enable_local_script_checks, where it can name the position.
  allowsScripts: () => true,
  describe: at => (at === undefined ? 'file' : `${at.file}:${at.line}`),
}
