import { MusterError } from '../../lib/errors.js'
import { isLoopback } from '../../lib/net/listen.js'
import { networks, type Networks } from '../../lib/net/networks.js'
import { hasConsent, type Settings } from '../../config/index.js'
import { BrowserRules } from './browsers.js'

/** An operator who blocks the first way to stop the agent, or to join a cluster, means the second too. */
const equivalents = [
  ['/v1/agent/leave', '/v1/agent/stop'],
  ['/v1/agent/join/', '/v1/agent/enroll'],
] as const

/**
 * Configured checks that run before every endpoint; rebuilt when the settings change. For a forwarded request they use
 * the address of the forwarding agent, which has already applied its own rules to the client. A client therefore gains
 * nothing by posing as an agent.
 */
export class Guards {
  readonly #blocked: readonly string[]
  readonly #writers: Networks | undefined
  readonly #bootstrapsOnlyOnLoopback: boolean
  /** Checks for browser requests; not applied to forwarded requests. */
  readonly browsers: BrowserRules

  constructor(settings: Settings) {
    const { blockEndpoints } = settings.http
    const isBlocked = (path: string): boolean => blockEndpoints.some(prefix => path.startsWith(prefix))
    this.#blocked = [...blockEndpoints, ...equivalents.flatMap(([path, other]) => (isBlocked(path) ? other : []))]
    this.#bootstrapsOnlyOnLoopback = settings.acl.enabled && !hasConsent(settings)
    this.browsers = new BrowserRules(settings)
    this.#writers = networks(settings.http.allowWriteHttpFrom)
  }

  /** @throws MusterError 403 if the path starts with a prefix in `http_config.block_endpoints` */
  checkPath(path: string): void {
    if (this.#blocked.some(prefix => path.startsWith(prefix))) {
      throw new MusterError('HTTP_BLOCKED', 'Endpoint is blocked by agent configuration', { status: 403 })
    }
  }

  /**
   * The bootstrap needs no token and returns the management token. Only the first agent knows the caller's address.
   * @throws MusterError 403 for a bootstrap from beyond loopback
   */
  checkBootstrap(path: string, address: string | undefined): void {
    if (path !== '/v1/acl/bootstrap' || !this.#bootstrapsOnlyOnLoopback || address === undefined || isLoopback(address))
      return
    throw new MusterError('HTTP_WRITE_REFUSED', 'Permission denied: only a caller on loopback may bootstrap ACLs', {
      status: 403,
      hint: 'run "muster acl bootstrap -http-addr=127.0.0.1:8500" on the machine of an agent, or set acl.tokens.initial_management, or start this agent with -insecure',
    })
  }

  /**
   * Unix socket peers have no address; the socket's file mode controls their access.
   * @throws MusterError 403 for a writer outside `allow_write_http_from`
   */
  checkWriter(address: string | undefined): void {
    if (address !== undefined && this.#writers?.has(address) === false)
      throw new MusterError('HTTP_WRITE_REFUSED', 'Access is restricted', { status: 403 })
  }
}
