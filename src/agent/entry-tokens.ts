import type { SyncRefusal, SyncRequest } from '../catalog/index.js'
import type { LocalReads } from './api.js'

/** The tokens that an agent brings its own entries to the catalog with; '' for none. They may change at any time. */
export interface AgentEntryTokens {
  /** Of the node, its checks, and what is removed. */
  readonly agent: string
  /** Of services in files that name none. */
  readonly configFileServiceRegistration: string
  /** Of services that clients registered without one. */
  readonly default: string
}

/** Changes that go to the catalog with one token. */
export interface Portion {
  readonly token: string
  readonly changes: SyncRequest
}

/** With which token each entry of this node goes to the catalog. */
export class EntryTokens {
  readonly #local: LocalReads
  readonly #tokens: AgentEntryTokens
  /** Own tokens of entries that are gone here and not yet there. */
  readonly #gone = new Map<string, string>()

  constructor(local: LocalReads, tokens: AgentEntryTokens) {
    this.#local = local
    this.#tokens = tokens
  }

  get agent(): string {
    return this.#tokens.agent
  }

  /** What stands for this server has no service here, and is the agent's. */
  service(id: string): string {
    const service = this.#local.services().get(id)
    if (service === undefined) return this.#tokens.agent
    const { definition, origin } = service
    if (definition.token !== '') return definition.token
    return origin.by === 'file' ? this.#tokens.configFileServiceRegistration : this.#tokens.default
  }

  /** A check without a token of its own goes with its service, or with the node. */
  check(id: string): string {
    const check = this.#local.checks().get(id)
    const own = check?.definition?.token ?? ''
    if (own !== '') return own
    return check === undefined || check.serviceId === '' ? this.#tokens.agent : this.service(check.serviceId)
  }

  /** The token that a removed entry was registered with: the fallback when the agent's token is denied. */
  previous(kind: 'service' | 'check', id: string): string {
    return this.#gone.get(`${kind} ${id}`) ?? this.#tokens.agent
  }

  /** What became of changes that came with a token which was deleted or has expired. */
  refused({ token, changes: { node, put, remove } }: Portion): readonly SyncRefusal[] {
    const reason = `${this.#nameOf(token)} was deleted or has expired`
    const all = (kind: SyncRefusal['kind'], ids: readonly string[]) => ids.map(id => ({ kind, id, reason }))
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

  /** Where a token comes from: its accessor is known to servers alone, and its secret is not to be told. */
  #nameOf(token: string): string {
    const { agent, configFileServiceRegistration, default: other } = this.#tokens
    if (token === agent) return "the agent's own token (acl.tokens.agent, or else default)"
    if (token === configFileServiceRegistration)
      return 'the token of services in files (acl.tokens.config_file_service_registration, or else default)'
    return token === other ? 'the default token (acl.tokens.default)' : 'the token that it was registered with'
  }

  /** An entry is gone here; `token`: its own, '' for none. */
  left(kind: 'service' | 'check', id: string, token: string): void {
    if (token === '') this.#gone.delete(`${kind} ${id}`)
    else this.#gone.set(`${kind} ${id}`, token)
  }

  /** These removals were tried. What is there still is removed with the agent's own token next. */
  removed({ services, checks }: SyncRequest['remove']): void {
    for (const id of services) this.#gone.delete(`service ${id}`)
    for (const id of checks) this.#gone.delete(`check ${id}`)
  }
}
