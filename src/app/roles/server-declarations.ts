import type { Catalog } from '../../catalog/index.js'
import type { ReadinessSource, Wan } from '../../cluster/index.js'
import { storedFiles } from '../../config/index.js'
import { Declarations, type References } from '../../declared/index.js'
import type { ServerPermissions } from '../acl/server-permissions.js'
import type { RoleDeps } from './role.js'

export const referencesOf = (wan: Wan, permissions: ServerPermissions | undefined): References => ({
  isTokenInvalid: secret => permissions?.isInvalid(secret) === true,
  datacenters: () => wan.remote.nearest(),
})

/** Starts applying what this server's files declare for the datacenter. */
export function openDeclarations(deps: RoleDeps, catalog: Catalog, references: References): Declarations {
  const { settings, load, nodeId: server, clock, log, problems, closers } = deps
  const { persistence } = deps.config
  // While the role opens, `lastGood` still has the files of the previous run.
  const records = { store: persistence.declaringFiles, previousFiles: storedFiles(persistence.lastGood.all()) }
  const declarations = new Declarations(
    { catalog, server, clock, records, references, log: log.child('declared') },
    { declared: load.declared, files: load.files, settings, isExplicit: false },
  )
  problems.add(caller => declarations.problems(caller))
  closers.own('declarations', declarations)
  return declarations
}

const pending = {
  reason: 'the keys, queries and nodes in the config files are being written',
  hint: 'wait for it, or check the log for the cause',
}
const unloaded = {
  reason: 'a directory that "kv" names cannot be read, and has never been loaded',
  hint: 'run "muster doctor" on the server to see which',
}

/**
 * Delays readiness until the declared objects have been written once. Until then, a single server also does not count
 * as `serving`, the level that the health check of the container image tests. Once it is serving, entries that are
 * added later do not change that.
 */
export function afterDeclarations(
  { readiness: source, store }: { readonly readiness: ReadinessSource; readonly store: string },
  declarations: Pick<Declarations, 'isPending' | 'isUnloaded'>,
): ReadinessSource {
  let serving = store !== 'single-server'
  return {
    lostContact: () => source.lostContact(),
    readiness: async () => {
      const readiness = await source.readiness()
      if (!readiness.writable) return readiness
      const obstacle = declarations.isPending ? pending : declarations.isUnloaded ? unloaded : undefined
      serving ||= obstacle === undefined
      return obstacle === undefined ? readiness : { writable: false, serving, reachable: [], ...obstacle }
    },
  }
}
