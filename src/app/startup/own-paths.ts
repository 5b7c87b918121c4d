import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { Persistence } from '../../agent/index.js'
import { configPaths, withDeployed, type ConfigLoad, type ConfigSource } from '../../config/index.js'
import { platform } from '../../lib/platform/index.js'
import { flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import type { Logger } from '../../lib/telemetry/index.js'

/** The first load of some config paths. */
export interface PathsLoad {
  readonly paths: readonly string[]
  readonly source: ConfigSource
  readonly load: ConfigLoad
  readonly persistence: Persistence | undefined
}

/**
 * Loads the paths of `-config-dir` and `-deploy-dir`. The latter depend on the node name, which only a load can tell.
 * So the first load assumes the host name, and a node with another name is loaded again.
 */
export function loadOwnPaths<Attempt extends PathsLoad>(
  flags: ParsedFlags,
  log: Logger,
  loadFrom: (paths: readonly string[]) => Attempt,
): Attempt {
  const target = flagValue(flags, 'deploy-dir') ?? ''
  if (target === '') return loadFrom(configPaths(flags))
  const pathsOf = (node: string): readonly string[] => withDeployed(configPaths(flags), target, node)
  const nameIn = ({ load, source }: Attempt): string => load.settings?.nodeName ?? source.statedNodeName()
  const hasOwnPaths = (attempt: Attempt): boolean => isDeepStrictEqual(attempt.paths, pathsOf(nameIn(attempt)))

  const hostName = platform.hostName()
  let attempt = loadFrom(pathsOf(hostName))
  // Without the directory that sets the name, the node would lose that name again.
  const nameFile = attempt.load.settingOrigin('node_name')?.file ?? ''
  const isNamedByOwnFiles = path.dirname(nameFile) === path.join(target, 'hosts', hostName)
  // The stated name comes first: with the wrong directory, the load may have fallen back to the last valid settings.
  for (const name of isNamedByOwnFiles ? [] : [attempt.source.statedNodeName(), nameIn(attempt)]) {
    if (isDeepStrictEqual(attempt.paths, pathsOf(name))) continue
    void attempt.persistence?.discard()
    attempt = loadFrom(pathsOf(name))
    if (hasOwnPaths(attempt)) break
  }
  if (!hasOwnPaths(attempt))
    log.warn('the agent loads the deployed directory of another node name, so deployments cannot reach it', {
      node: nameIn(attempt),
      remedy: `set node_name outside ${target}, and restart the agent`,
    })
  return attempt
}
