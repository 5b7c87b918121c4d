import { MusterError } from '../../lib/errors.js'
import { isLoopback } from '../../lib/net/listen.js'
import { networks, type Networks } from '../../lib/net/networks.js'
import { deniesByDefault, hasConsent, type Settings } from '../../config/index.js'
import type { ApiRequest } from '../route.js'
import { BrowserRules } from './browsers.js'

/** An operator who blocks the first way to stop the agent, or to join a cluster, means the second too. */
const equivalents = [
  ['/v1/agent/leave', '/v1/agent/stop'],
  ['/v1/agent/join/', '/v1/agent/enroll'],
] as const

export const needsDenyHeader = 'muster-needs-deny'

/** For a caller on another machine, whose request an agent would decide without a default policy of deny. */
export const notDenyingError = (): MusterError =>
  new MusterError('HTTP_BLOCKED', 'Permission denied: an agent that decides this request does not deny by default', {
    status: 403,
    hint: 'set acl: { enabled: true, default_policy: "deny" } on the servers and all other agents, or start the agent that received the request with -insecure',
  })

const isBeyondLoopback = (address: string | undefined): boolean => address !== undefined && !isLoopback(address)

/**
 * Configured checks that run before every endpoint; rebuilt when the settings change. For a forwarded request they use
 * the address of the forwarding agent, which has already applied its own rules to the client. A client therefore gains
 * nothing by posing as an agent.
 */
export class Guards {
  readonly #blocked: readonly string[]
  readonly #writers: Networks | undefined
  readonly #acl: Settings['acl']
  readonly #hasConsent: boolean
  /** Whether this agent's ACLs deny by default. */
  readonly denies: boolean
  /** Checks for browser requests; not applied to forwarded requests. */
  readonly browsers: BrowserRules

  constructor(settings: Settings) {
    const { blockEndpoints } = settings.http
    const isBlocked = (path: string): boolean => blockEndpoints.some(prefix => path.startsWith(prefix))
    this.#blocked = [...blockEndpoints, ...equivalents.flatMap(([path, other]) => (isBlocked(path) ? other : []))]
    this.#acl = settings.acl
    this.#hasConsent = hasConsent(settings)
    this.denies = deniesByDefault(settings)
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
   * @throws MusterError 403 for a bootstrap from beyond loopback, also through a proxy that says so
   */
  checkBootstrap(path: string, { client, header }: Pick<ApiRequest, 'client' | 'header'>): void {
    if (path !== '/v1/acl/bootstrap' || !this.#acl.enabled || this.#hasConsent) return
    const isProxied = (header('x-forwarded-for') ?? header('forwarded')) !== undefined
    if (isProxied || isBeyondLoopback(client))
      throw new MusterError('HTTP_WRITE_REFUSED', 'Permission denied: only a caller on loopback may bootstrap ACLs', {
        status: 403,
        hint: 'run "muster acl bootstrap -http-addr=127.0.0.1:8500" on the machine of an agent, or set acl.tokens.initial_management, or start this agent with -insecure',
      })
  }

  /** Whether this agent has opened its port to a caller only because it denies by default. */
  reliesOnDeny(address: string | undefined): boolean {
    return this.denies && !this.#hasConsent && isBeyondLoopback(address)
  }

  /** Returns the headers with which a forwarded request demands that its handler deny by default too. */
  denyHeaders(address: string | undefined): readonly string[] {
    return this.reliesOnDeny(address) ? [needsDenyHeader, '1'] : []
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
