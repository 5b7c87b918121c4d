import type { SourceKind } from '../source.js'

/** Entries of containers. The `file` of their position is `docker:NAME`. */
export const containerKind: SourceKind = {
  name: 'container',
  isDeclarative: true,
  defaultToken: 'default',
  tokenKey: 'sources.docker.token',
  describe: at => at?.file ?? 'docker',
}
