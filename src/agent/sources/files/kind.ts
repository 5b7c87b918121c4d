import type { SourceKind } from '../source.js'

export const fileKind: SourceKind = {
  name: 'file',
  isDeclarative: true,
  defaultToken: 'configFileServiceRegistration',
  describe: at => (at === undefined ? 'file' : `${at.file}:${at.line}`),
}
