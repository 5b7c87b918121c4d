import type { Catalog } from '../../catalog/index.js'
import type { Membership, RpcTokenResolver } from '../../cluster/index.js'
import type { ConfigLoad, Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { sameName } from '../../lib/text/same-name.js'
import { initFileIn } from '../../setup/index.js'
import type { AgentTokens } from './agent-tokens.js'
import { persistBoundName, readBoundName } from '../startup/bound-name.js'

interface RetainNameDeps {
  readonly settings: Settings
  readonly nodeId: string
  readonly tokens: AgentTokens
  /** The config files at the start. */
  readonly load: Pick<ConfigLoad, 'files' | 'diagnostics'>
  readonly clock: Clock
  readonly log: Logger
  /** Restarts the agent within the process. */
  readonly restart: () => void
}

interface Role {
  readonly catalog: Catalog
  readonly membership: Membership
  /** Undefined if ACLs are disabled. */
  readonly callers: RpcTokenResolver | undefined
}

const checkIntervalMs = 1000
/** The delay after a token could not be resolved grows up to this. */
const maxRetryMs = 30_000

/** Logs if the node name is not the host name, and persists the name to which the agent token is bound. */
export function retainName(deps: RetainNameDeps, role: Role): { close(): void } {
  const { settings, tokens, clock } = deps
  const { nodeName, hostName, dataDir, enrollment } = settings
  const log = deps.log.child('agent')
  if (hostName !== '' && !sameName(hostName, nodeName))
    log.warn('the host name has changed; retaining the node name to which the tokens are bound', {
      node: nodeName,
      host: hostName,
      remedy: `set node_name to "${nodeName}" to confirm it`,
    })
  return untilClosed(async closed => {
    if (role.callers === undefined || dataDir === '' || enrollment !== 'none') return
    let checked = ''
    for (let delayMs = checkIntervalMs; !closed.aborted; await pause(clock, delayMs, closed)) {
      // Wait for a leader. An earlier lookup would fail, and the cached failure would affect requests with this token.
      if (role.membership.leader() === '') continue
      const token = tokens.agent
      try {
        if (token !== checked && token !== '' && readBoundName(dataDir, token) !== nodeName)
          await check(deps, role, token)
        checked = token
        delayMs = checkIntervalMs
      } catch (error) {
        log.debug('failed to record the name of the agent token; retrying', { error: errorMessage(error) })
        delayMs = Math.min(2 * delayMs, maxRetryMs)
      }
    }
  })
}

async function check(deps: RetainNameDeps, { callers, catalog }: Role, token: string): Promise<void> {
  const { settings, nodeId, load, restart, log } = deps
  const caller = await callers?.of(token)
  if (caller?.unresolved === true) throw new Error('no server has resolved the token')
  const { binding } = caller?.authorizer ?? {}
  if (binding?.isLocal !== true) return
  if (sameName(binding.node, settings.nodeName)) {
    persistBoundName(settings.dataDir, token, settings.nodeName)
    return
  }
  // `muster init` bound its tokens to this server, so another name means that the host was renamed. The exception is a
  // name that belongs to another member, from which the file was then copied.
  const isOtherMachine = catalog.members.named(binding.node).some(({ info }) => info.id !== nodeId)
  const isRenamed = settings.server && settings.hostName !== '' && initFileIn(load) !== undefined && !isOtherMachine
  if (!isRenamed || readBoundName(settings.dataDir, token) !== undefined) return
  persistBoundName(settings.dataDir, token, binding.node)
  log.child('agent').warn('restarting under the node name to which the tokens are bound', {
    node: binding.node,
    host: settings.hostName,
  })
  restart()
}
