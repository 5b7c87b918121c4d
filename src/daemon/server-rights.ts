import { aclNotFound, type Catalog, type TokenRights } from '../catalog/index.js'
import { RemoteRights, type CallRights, type Wan } from '../cluster/index.js'
import type { Caller } from '../common/access.js'
import type { Clock } from '../common/clock.js'
import { keepNewest } from '../common/keep-newest.js'
import { isSecondary, type Settings } from '../config/index.js'
import { askPrimary } from './ask-primary.js'

interface ServerRightsParts {
  readonly settings: Settings
  readonly catalog: Catalog
  /** Both resolve tokens from the catalog: `own` immediately, `callers` after waiting for a lagging catalog. */
  readonly own: TokenRights
  readonly callers: CallRights
  readonly wan: Pick<Wan, 'route'>
  readonly clock: Clock
}

/** Maximum number of tokens cached for synchronous callers (DNS and prepared queries). */
const maxRemembered = 1000

/**
 * Resolves token permissions on a server: from its catalog, or through the primary datacenter if tokens are not
 * replicated or have not been yet.
 */
export class ServerRights implements CallRights {
  readonly #parts: ServerRightsParts
  /** Resolves tokens through the primary datacenter. */
  readonly #primary: RemoteRights
  readonly #last = new Map<string, Caller>()

  constructor(parts: ServerRightsParts) {
    this.#parts = parts
    const { settings, wan, clock } = parts
    this.#primary = new RemoteRights({ ...settings.acl, pool: askPrimary(settings, wan), clock })
  }

  /**
   * Resolves a token to its caller.
   * @throws MusterError ACL_NOT_FOUND or ACL_DENIED (403) if the token is not valid here
   */
  of(secret: string): Caller | Promise<Caller> {
    return this.#isElsewhere(secret) ? this.#primary.of(secret) : this.#parts.callers.of(secret)
  }

  /**
   * Synchronous variant of `of`: returns the last known result while the primary datacenter is queried.
   * @throws as {@link ServerPermissions.of}, and also for a token that has not been resolved yet
   */
  now(secret: string): Caller {
    if (!this.#isElsewhere(secret)) return this.#parts.own.of(secret)
    const found = this.#primary.of(secret)
    if (!(found instanceof Promise)) return this.#remember(secret, found)
    found.then(
      caller => this.#remember(secret, caller),
      () => this.#last.delete(secret),
    )
    const last = this.#last.get(secret)
    if (last === undefined) throw aclNotFound()
    return last
  }

  /**
   * Returns the data that defines a token's permissions, for agents that enforce them locally.
   * @throws as {@link ServerPermissions.of}
   */
  describe(secret: string): unknown {
    const { own, settings, wan } = this.#parts
    return this.#isElsewhere(secret) ? askPrimary(settings, wan).call('', {}, { token: secret }) : own.describe(secret)
  }

  /** Refreshes a cached token. Only tokens resolved through the primary datacenter are cached. */
  async refresh(secret: string): Promise<void> {
    if (this.#isElsewhere(secret)) await this.#primary.refresh(secret)
  }

  #remember(secret: string, caller: Caller): Caller {
    this.#last.set(secret, caller)
    keepNewest(this.#last, maxRemembered)
    return caller
  }

  #isElsewhere(secret: string): boolean {
    const { settings, catalog } = this.#parts
    if (!isSecondary(settings)) return false
    // Tokens left over from when replication was enabled are stale.
    if (!settings.acl.enableTokenReplication) return true
    const { tokens = 0 } = catalog.aclCopies.get(settings.primaryDatacenter)?.copiedTo ?? {}
    return tokens === 0 && catalog.tokens.withSecret(secret) === undefined
  }
}
