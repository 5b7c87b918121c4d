import { isAclError, type Caller } from '../../model/acl/access.js'
import type { Clock } from '../../lib/async/clock.js'
import { LightSignal } from '../../lib/async/light-signal.js'
import { yieldIfDue } from '../../lib/async/in-slices.js'
import { pause } from '../../lib/async/pause.js'
import type { CatalogReads } from '../../catalog/api.js'

export interface PermissionWatchOptions {
  /** Resolves a token. @throws MusterError ACL_NOT_FOUND for one that was deleted or has expired */
  readonly callerOf: (secret: string) => Caller | Promise<Caller>
  /** Set on a server, where a change to an ACL table triggers a check immediately. */
  readonly catalog?: Pick<CatalogReads, 'wait' | 'tokens' | 'policies' | 'roles'> | undefined
  readonly clock: Clock
}

/** Milliseconds between checks. Polling detects expiry, and changes to tokens that another agent resolves. */
const intervalMs = { min: 50, poll: 1000 }
/** The fingerprint used for a token that no longer exists. */
const revoked = ''

type ChangeListener = () => void

/** Notifies long-lived responses when the permissions of their token change. Each token is resolved once per check. */
export class PermissionWatch {
  readonly #options: PermissionWatchOptions
  /** By secret, then by the fingerprint of the permissions that the listener knows. */
  readonly #listeners = new Map<string, Map<string, Set<ChangeListener>>>()
  #idle: LightSignal | undefined

  constructor(options: PermissionWatchOptions) {
    this.#options = options
  }

  /**
   * Calls `listener` once, when the token no longer has the permissions of `caller`: it was deleted or has expired, or
   * it, a policy or a role was edited. Returns a function that cancels this.
   */
  once({ secret, authorizer, unrestricted, isDecided }: Caller, listener: ChangeListener): () => void {
    if (unrestricted || isDecided) return () => undefined
    const { fingerprint } = authorizer
    const groups = this.#listeners.get(secret) ?? new Map<string, Set<ChangeListener>>()
    const group = groups.get(fingerprint) ?? new Set<ChangeListener>()
    this.#listeners.set(secret, groups.set(fingerprint, group.add(listener)))
    if (this.#idle === undefined) void this.#run((this.#idle = new LightSignal()))
    return () => {
      if (group.delete(listener) && group.size === 0) this.#remove(secret, fingerprint)
    }
  }

  #remove(secret: string, fingerprint: string): void {
    const groups = this.#listeners.get(secret)
    groups?.delete(fingerprint)
    if (groups?.size === 0) this.#listeners.delete(secret)
    if (this.#listeners.size > 0) return
    this.#idle?.abort()
    this.#idle = undefined
  }

  async #run(idle: LightSignal): Promise<void> {
    const { catalog, clock } = this.#options
    while (!idle.aborted) {
      const tables = catalog === undefined ? [] : [catalog.tokens, catalog.policies, catalog.roles]
      const seen = tables.map(({ topics }) => ({ topic: topics.all(), index: topics.all().index }))
      await this.#checkAll()
      await pause(clock, catalog === undefined ? intervalMs.poll : intervalMs.min, idle)
      if (catalog === undefined) continue
      const round = new LightSignal()
      const endRound = (): void => {
        round.abort()
      }
      idle.addEventListener('abort', endRound)
      if (idle.aborted) return
      await Promise.race(seen.map(({ topic, index }) => catalog.wait(topic, index, intervalMs.poll, round)))
      idle.removeEventListener('abort', endRound)
      endRound()
    }
  }

  async #checkAll(): Promise<void> {
    for (const secret of [...this.#listeners.keys()]) {
      await yieldIfDue()
      // Not awaited: a token that needs an RPC must not delay the others.
      void this.#check(secret)
    }
  }

  async #check(secret: string): Promise<void> {
    let current: string
    try {
      current = (await this.#options.callerOf(secret)).authorizer.fingerprint
    } catch (error) {
      // Any other failure says nothing about the token; the next check tries again.
      if (!isAclError(error)) return
      current = revoked
    }
    for (const [fingerprint, group] of [...(this.#listeners.get(secret) ?? [])]) {
      if (fingerprint === current) continue
      const listeners = [...group]
      group.clear()
      this.#remove(secret, fingerprint)
      for (const listener of listeners) listener()
    }
  }
}
