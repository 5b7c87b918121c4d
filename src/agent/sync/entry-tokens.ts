import type { DeniedSyncEntry, SyncRequest } from '../../catalog/index.js'
import type { HealthReads } from '../api.js'

/** The agent's ACL tokens for syncing local state to the catalog; '' means none. They may change at any time. */
export interface AgentEntryTokens {
  /** For the node, node checks and removals. */
  readonly agent: string
  /** For services in config files that specify no token. */
  readonly configFileServiceRegistration: string
  /** For services registered through the API without a token. */
  readonly default: string
}

/** The changes that are synced with one token. */
export interface TokenBatch {
  readonly token: string
  readonly changes: SyncRequest
}

export class EntryTokens {
  readonly #local: HealthReads
  readonly #tokens: AgentEntryTokens
  /** Tokens of entries that were removed locally but not yet from the catalog. */
  readonly #removedTokens = new Map<string, string>()

  constructor(local: HealthReads, tokens: AgentEntryTokens) {
    this.#local = local
    this.#tokens = tokens
  }

  get agent(): string {
    return this.#tokens.agent
  }

  /** A server's `consul` service is not in the local state and uses the agent token. */
  service(id: string): string {
    const service = this.#local.services().get(id)
    if (service === undefined) return this.#tokens.agent
    const { definition, origin } = service
    if (definition.token !== '') return definition.token
    return this.#tokens[origin.source.defaultToken]
  }

  /** A check without its own token uses that of its service or node. */
  check(id: string): string {
    const check = this.#local.checks().get(id)
    const checkToken = check?.definition?.token ?? ''
    if (checkToken !== '') return checkToken
    return check === undefined || check.serviceId === '' ? this.#tokens.agent : this.service(check.serviceId)
  }

  /** The token that a removed entry was registered with: the fallback when the agent's token is denied. */
  previous(kind: 'service' | 'check', id: string): string {
    return this.#removedTokens.get(`${kind} ${id}`) ?? this[kind](id)
  }

  /** Returns a denial for each change in a batch whose token was deleted or has expired. */
  unknownTokenDenials({ token, changes: { node, put, remove } }: TokenBatch): readonly DeniedSyncEntry[] {
    const [name, tokenKey] = this.#sourceOf(token)
    const reason = `${name} was deleted or has expired`
    const all = (kind: DeniedSyncEntry['kind'], ids: readonly string[]) =>
      ids.map(id => ({ kind, id, reason, tokenKey }))
    return [
      ...all('node', token === this.agent ? [node.node] : []),
      ...all('service', [...put.services.map(({ id }) => id), ...remove.services]),
      ...all('check', [...put.checks.map(({ id }) => id), ...remove.checks]),
    ]
  }

  /** Whether an entry is synced with a token of its own instead of one of the agent's. */
  hasOwn(kind: 'service' | 'check', id: string): boolean {
    if (kind === 'service') return (this.#local.services().get(id)?.definition.token ?? '') !== ''
    const check = this.#local.checks().get(id)
    return check !== undefined && ((check.definition?.token ?? '') !== '' || this.hasOwn('service', check.serviceId))
  }

  /** Describes a token by its source, since only servers know its accessor ID and its secret must not be logged. */
  #sourceOf(token: string): readonly [name: string, key?: string] {
    const { agent, configFileServiceRegistration, default: other } = this.#tokens
    const filesKey = 'acl.tokens.config_file_service_registration'
    if (token === agent) return ["the agent's own token (acl.tokens.agent, or else default)", 'acl.tokens.agent']
    if (token === configFileServiceRegistration)
      return [`the token of services in files (${filesKey}, or else default)`, filesKey]
    return [token === other ? 'the default token (acl.tokens.default)' : 'the token that it was registered with']
  }

  /** Records the token of a locally removed entry; '' means none. */
  onRemovedLocally(kind: 'service' | 'check', id: string, token: string): void {
    if (token === '') this.#removedTokens.delete(`${kind} ${id}`)
    else this.#removedTokens.set(`${kind} ${id}`, token)
  }

  /** Forgets the tokens of attempted removals. Any retry uses the agent token. */
  onRemovalsSent({ services, checks }: SyncRequest['remove']): void {
    for (const id of services) this.#removedTokens.delete(`service ${id}`)
    for (const id of checks) this.#removedTokens.delete(`check ${id}`)
  }
}
