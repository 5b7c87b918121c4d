import { isAclError, type AclAuthorizer, type Caller } from '../../model/acl/access.js'
import { unrestrictedCaller } from '../../policy/index.js'
import { exposedKinds, exposedNames, protectionAdvice } from '../protection.js'
import { findExposure, type Exposure } from '../mirror/exposure.js'
import type { ConsulApi } from '../mirror/consul-client.js'
import type { ConsulCache } from '../cache/consul-cache.js'
import type { Catalog } from '../../catalog/index.js'
import { isSecondary, type Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'

/** Data that requires a token in Consul but not here. Names no key, node or service. */
interface MirrorCondition {
  /** `refused`: nothing is copied. `unprotected`: the mirror was running already, and continues. */
  readonly state: 'refused' | 'unprotected'
  readonly address: string
  readonly cause: string
  readonly remedy: string
}

export interface MirrorProtectionDeps {
  readonly settings: Settings
  readonly catalog: Catalog
  /** Resolves a token. Undefined if ACLs are disabled. */
  readonly callers: { of(secret: string): Caller | Promise<Caller> } | undefined
  readonly tokens: { readonly default: string }
  readonly clock: Clock
  readonly log: Logger
}

const messages = {
  refused: 'not mirroring Consul: this cluster would serve protected data without a token',
  unprotected: 'this cluster serves protected data from Consul without a token',
}

/** Decides whether the mirror may start, and reports while it exposes data. */
export class MirrorProtection {
  readonly #deps: MirrorProtectionDeps
  readonly #dedupLog: DeduplicatingLog
  #condition: MirrorCondition | undefined

  constructor(deps: MirrorProtectionDeps) {
    this.#deps = deps
    this.#dedupLog = new DeduplicatingLog(deps.log, deps.clock)
  }

  /** The result of the last check. Only the leader has one. */
  problems(): readonly Problem[] {
    if (this.#condition === undefined) return []
    const { state, address: subject, cause, remedy } = this.#condition
    return [{ code: `mirror-${state}`, subject, cause, remedy }]
  }

  /**
   * Updates the condition, and returns whether the mirror may copy.
   * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
   */
  async check(
    { source, cache }: { readonly source: ConsulApi; readonly cache: ConsulCache },
    isRunning: boolean,
    closed: AbortSignal,
  ): Promise<boolean> {
    const { catalog, settings } = this.#deps
    const { allowUnprotected, kvPrefixes: prefixes } = settings.mirror
    if (allowUnprotected) return true
    const exposure = await findExposure(
      { catalog, source, cache, prefixes, anyone: await this.anonymousPermissions() },
      closed,
    )
    if (closed.aborted) return false
    if (exposure === undefined) this.clear()
    else this.#report(isRunning || exposure.isEstablished ? 'unprotected' : 'refused', exposure)
    return this.#condition?.state !== 'refused'
  }

  clear(): void {
    this.#condition = undefined
    this.#dedupLog.reset()
  }

  #report(state: MirrorCondition['state'], { objects }: Exposure): void {
    const { address } = this.#deps.settings.mirror
    const reason =
      this.#unrestrictedReason() ?? 'the default policy, the anonymous token or the default token allows it'
    const cause = `${address} requires a token to read ${exposedKinds(objects)}, but this cluster does not: ${reason}`
    const remedy = `${protectionAdvice}; or set mirror.allow_unprotected = true and restart`
    this.#condition = { state, address, cause, remedy }
    this.#dedupLog.log('error', messages[state], cause, { cause, data: exposedNames(objects), hint: remedy })
  }

  /** Returns why requests without a token have every permission here, or undefined if they do not. */
  #unrestrictedReason(): string | undefined {
    const { settings, catalog, callers } = this.#deps
    if (callers === undefined) return 'ACLs are disabled'
    const isBootstrapped =
      isSecondary(settings) || settings.acl.tokens.initialManagement !== '' || catalog.aclBootstrap.has('done')
    return isBootstrapped ? undefined : 'anyone can still bootstrap its ACLs'
  }

  /** Returns the permissions of a request without a token, on agents with and without this server's default token. */
  async anonymousPermissions(): Promise<readonly AclAuthorizer[]> {
    const { callers, tokens } = this.#deps
    if (callers === undefined || this.#unrestrictedReason() !== undefined) return [unrestrictedCaller.authorizer]
    const permissions: AclAuthorizer[] = []
    for (const secret of new Set(['', tokens.default])) {
      try {
        permissions.push((await callers.of(secret)).authorizer)
      } catch (error) {
        if (!isAclError(error)) throw error
      }
    }
    return permissions
  }
}
