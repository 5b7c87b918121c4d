// Authorizes what containers declare, as if they had registered it through the API with their token.
import type { Catalog } from '../../../catalog/index.js'
import type { ServiceDefinition } from '../../../config/index.js'
import type { Clock, Timer } from '../../../lib/async/clock.js'
import { errorCode } from '../../../lib/errors.js'
import type { Caller } from '../../../model/acl/access.js'
import { AccessDenied } from '../../../policy/index.js'
import type { AliasFailure } from '../../api.js'
import { deniedLabel, invalidContainerToken, unresolvedContainerToken } from '../../checks/alias-failures.js'
import { requireServiceRegistration } from '../../entry-permissions.js'
import type { LocalChange, LocalState } from '../../local-state.js'

/** How often the token is resolved again while containers declare services, in ms. A client agent caches it longer. */
const refreshMs = 1000
/** A token that no server has resolved for this many milliseconds is a problem. */
const maxWaitMs = 30_000

/** What the agent needs to enforce ACLs itself. */
export interface AgentAcl {
  /** @throws MusterError ACL_NOT_FOUND if the token does not exist */
  readonly callerOf: (secret: string) => Caller | Promise<Caller>
  /** Undefined on a client agent, whose catalog is partial. */
  readonly catalog: Pick<Catalog, 'nodes' | 'services' | 'loaded'> | undefined
}

interface ContainerPermissionsDeps {
  readonly acl: AgentAcl
  readonly local: LocalState
  readonly nodeName: string
  /** Returns `sources.docker.token`, or else the default token. */
  readonly token: () => string
  readonly clock: Clock
}

/** What the servers have last reported about the token. It stays during an outage. */
type Resolution =
  | { readonly state: 'pending'; readonly since: number }
  | { readonly state: 'invalid' }
  | { readonly state: 'valid'; readonly caller: Caller }

export class ContainerPermissions {
  readonly #deps: ContainerPermissionsDeps
  readonly #listeners = new Set<() => void>()
  /** The IDs of the running entries that containers have declared. Of the checks, only the aliases. */
  readonly #ids = { service: new Set<string>(), check: new Set<string>() }
  #current: { readonly secret: string; resolution: Resolution } | undefined
  #timer: Timer | undefined
  #isClosed = false

  constructor(deps: ContainerPermissionsDeps) {
    this.#deps = deps
    deps.local.subscribe(change => {
      this.#track(change)
    })
  }

  /** Calls `listener` when a denial may have begun or ended. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener)
  }

  /**
   * Returns why a container may not have this alias check, or `unknown` until a server has resolved the token. Returns
   * undefined for a check of another source.
   */
  aliasDenial(checkId: string): Omit<AliasFailure, 'checkId'> | 'unknown' | undefined {
    const { local } = this.#deps
    const check = local.checks().get(checkId)?.definition
    if (check?.container === undefined) return undefined
    const resolution = this.#resolution()
    const service = local.services().get(check.serviceId)?.definition
    if (resolution?.state === 'invalid') return invalidContainerToken
    if (resolution?.state !== 'valid' || service === undefined) return 'unknown'
    const { caller } = resolution
    const denial = this.#denialOf(caller, { ...service, checks: [{ ...check, token: caller.secret }] })
    return denial && deniedLabel(denial, check)
  }

  aliasFailures(): readonly AliasFailure[] {
    const resolution = this.#resolution()
    const isOverdue = resolution?.state === 'pending' && this.#deps.clock.monotonic() - resolution.since >= maxWaitMs
    const whileUnknown = isOverdue ? unresolvedContainerToken : undefined
    return [...this.#ids.check].flatMap(checkId => {
      const denial = this.aliasDenial(checkId)
      const failure = denial === 'unknown' ? whileUnknown : denial
      return failure === undefined ? [] : { checkId, ...failure }
    })
  }

  /** Whether a container has declared the service, and its token is known to lack the permission for that. */
  deniesService(service: ServiceDefinition): boolean {
    const resolution = this.#resolution()
    if (service.container === undefined || resolution?.state !== 'valid') return false
    return this.#denialOf(resolution.caller, { ...service, checks: [] }) !== undefined
  }

  close(): void {
    this.#isClosed = true
    this.#listeners.clear()
    this.#timer?.cancel()
  }

  #track({ kind, id }: LocalChange): void {
    const { local } = this.#deps
    const entry = kind === 'service' ? local.services().get(id) : local.checks().get(id)
    const isRelevant = kind === 'service' || local.checks().get(id)?.type === 'alias'
    if (isRelevant && entry?.definition?.container !== undefined) this.#ids[kind].add(id)
    else this.#ids[kind].delete(id)
    if (this.#timer === undefined) this.#refresh()
  }

  /** Resolves the token, and goes on doing so while containers have entries. */
  #refresh(): void {
    const { token, clock } = this.#deps
    this.#timer = undefined
    if (this.#isClosed || this.#ids.service.size + this.#ids.check.size === 0) {
      this.#current = undefined
      return
    }
    const secret = token()
    if (this.#current?.secret !== secret)
      this.#current = { secret, resolution: { state: 'pending', since: clock.monotonic() } }
    void this.#resolve(secret)
    this.#timer = clock.after(refreshMs, () => {
      this.#refresh()
      // A denied alias watches nothing, so it would not notice that its target has appeared on another node.
      if (this.#ids.check.size > 0) this.#notify()
    })
  }

  #resolution(): Resolution | undefined {
    return this.#current?.secret === this.#deps.token() ? this.#current.resolution : undefined
  }

  #denialOf(caller: Caller, service: ServiceDefinition): AccessDenied | undefined {
    const { acl, local, nodeName } = this.#deps
    try {
      requireServiceRegistration(caller, service, { agent: local, catalog: acl.catalog, nodeName })
      return undefined
    } catch (error) {
      if (error instanceof AccessDenied) return error
      throw error
    }
  }

  async #resolve(secret: string): Promise<void> {
    const { callerOf, catalog } = this.#deps.acl
    if (catalog?.loaded === false) return
    try {
      const caller = await callerOf(secret)
      // What the down policy allows or denies is no evidence of anything.
      if (caller.unresolved !== true) this.#record(secret, { state: 'valid', caller })
    } catch (error) {
      if (errorCode(error) === 'ACL_NOT_FOUND') this.#record(secret, { state: 'invalid' })
    }
  }

  #record(secret: string, resolution: Resolution): void {
    const current = this.#current
    if (current?.secret !== secret) return
    const hasChanged = fingerprintOf(current.resolution) !== fingerprintOf(resolution)
    current.resolution = resolution
    if (hasChanged) this.#notify()
  }

  #notify(): void {
    for (const listener of this.#listeners) listener()
  }
}

const fingerprintOf = (resolution: Resolution): string =>
  resolution.state === 'valid' ? resolution.caller.authorizer.fingerprint : resolution.state
