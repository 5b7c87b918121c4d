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
  /** By the tokens in the catalog: at once, and waiting for a catalog that is behind. */
  readonly own: TokenRights
  readonly callers: CallRights
  readonly wan: Pick<Wan, 'route'>
  readonly clock: Clock
}

/** Most tokens that are remembered for those who cannot wait: of DNS, and of prepared queries. */
const maxRemembered = 1000

/**
 * What the holders of tokens may do on a server: as its catalog says, and where tokens are not copied to it, or not
 * yet, as the primary datacenter does.
 */
export class ServerRights implements CallRights {
  readonly #parts: ServerRightsParts
  /** By the tokens of the primary datacenter. */
  readonly #primary: RemoteRights
  readonly #last = new Map<string, Caller>()

  constructor(parts: ServerRightsParts) {
    this.#parts = parts
    const { settings, wan, clock } = parts
    this.#primary = new RemoteRights({ ...settings.acl, pool: askPrimary(settings, wan), clock })
  }

  /**
   * Whose a request is.
   * @throws MusterError ACL_NOT_FOUND, ACL_DENIED (403) for a token that does not count here
   */
  of(secret: string): Caller | Promise<Caller> {
    return this.#isElsewhere(secret) ? this.#primary.of(secret) : this.#parts.callers.of(secret)
  }

  /**
   * The same at once, for those who cannot wait: by what was known last, while the primary datacenter is asked.
   * @throws as {@link ServerRights.of}, also for a token that nobody has asked about yet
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
   * What makes up the rights of a token, for agents that decide by it themselves. @throws as {@link ServerRights.of}
   */
  describe(secret: string): unknown {
    const { own, settings, wan } = this.#parts
    return this.#isElsewhere(secret) ? askPrimary(settings, wan).call('', {}, { token: secret }) : own.describe(secret)
  }

  /** See {@link RemoteRights.refresh}; only tokens of the primary datacenter are cached. */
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
    // Copies that are there from when they were kept are out of date.
    if (!settings.acl.enableTokenReplication) return true
    const { tokens = 0 } = catalog.aclCopies.get(settings.primaryDatacenter)?.copiedTo ?? {}
    return tokens === 0 && catalog.tokens.withSecret(secret) === undefined
  }
}
