import type { MemberRecord } from '../../catalog/index.js'
import { byName, lanMember, preferredRecord } from '../member-entries.js'
import { serverTags } from '../member-tags.js'
import type { Member, MemberStatus, ServerInfo } from '../types.js'
import type { MembershipOptions } from './types.js'
import type { MemberListRequest, MemberListResponse } from './membership-messages.js'

interface ListedServer {
  readonly info: ServerInfo
  readonly tags: Readonly<Record<string, string>>
  readonly status: MemberStatus
}

/**
 * Builds a server's lists of members from the catalog's member records. The server itself is always listed, with its
 * own status instead of that of its record.
 */
export class MemberLists {
  readonly #options: Pick<MembershipOptions, 'catalog' | 'formation' | 'self' | 'expect' | 'random'>
  readonly #ownStatus: () => MemberStatus
  readonly #selfId: string
  /** Valid while the catalog returns the same array of records, and this server has the same status. */
  #cached:
    | { readonly records: readonly MemberRecord[]; readonly status: MemberStatus; readonly members: readonly Member[] }
    | undefined

  constructor(options: MembershipOptions, ownStatus: () => MemberStatus) {
    this.#options = options
    this.#ownStatus = ownStatus
    this.#selfId = options.self().id
  }

  /** Returns all members by name. Until the catalog has loaded, these are only the servers. */
  all(): readonly Member[] {
    const { catalog } = this.#options
    if (!catalog.loaded) return this.#beforeCatalog()
    const records = catalog.members.all()
    const status = this.#ownStatus()
    if (this.#cached?.records !== records || this.#cached.status !== status)
      this.#cached = { records, status, members: this.#withSelf(records) }
    return this.#cached.members
  }

  /**
   * Responds to a client agent. The cost of a request for changes or for selected members does not grow with the
   * datacenter.
   */
  respond({ since, ids, sample }: MemberListRequest): MemberListResponse {
    const { catalog } = this.#options
    const { members } = catalog
    const revision = members.topics.all().index
    if (!catalog.loaded) return { revision, members: this.all() }
    if (ids !== undefined) return { revision, members: this.#select(ids, sample), isPartial: true }
    // A revision from the future means that this server lags, or that the store was replaced.
    const isKnown = since !== undefined && since <= catalog.revision && since >= catalog.clusterId.since
    const names = isKnown ? members.namesChangedAfter(since) : undefined
    if (names === undefined) return { revision, members: this.all() }
    return { revision, names, members: names.flatMap(name => members.named(name)).flatMap(this.#entryOf) }
  }

  /** Returns this server, followed by the other servers that have not left. */
  servers(): readonly ListedServer[] {
    const self = this.#self()
    const others = this.#options.catalog.members
      .servers()
      .filter(({ info, state }) => info.id !== self.info.id && state !== 'left')
    return [
      self,
      ...others.map(({ info, tags, state }) => ({ info: { ...info, server: true as const }, tags, status: state })),
    ]
  }

  /** Returns a server's status without building the full member list. An unknown ID counts as `alive`. */
  statusOf(id: string): MemberStatus {
    const { catalog, self } = this.#options
    if (id === self().id) return this.#ownStatus()
    if (catalog.loaded) return catalog.members.get(id)?.state ?? 'alive'
    return this.#beforeCatalog().find(member => member.id === id)?.status ?? 'alive'
  }

  #self(): ListedServer {
    const info = this.#options.self()
    return { info, tags: serverTags(info, this.#options.expect), status: this.#ownStatus() }
  }

  #select(ids: readonly string[], sample: number | undefined): readonly Member[] {
    const { catalog, random } = this.#options
    const selected = new Set(ids.flatMap(id => catalog.members.get(id) ?? []))
    if (sample === undefined) return [...selected].flatMap(this.#entryOf)
    for (const server of catalog.members.servers()) selected.add(server)
    const all = catalog.members.all()
    // Limits the attempts, since few members may be alive.
    for (let attempt = 0; selected.size < sample && attempt < 4 * sample; attempt++) {
      const record = all[Math.floor(random() * all.length)]
      if (record?.state === 'alive') selected.add(record)
    }
    return this.#withSelf([...selected])
  }

  #withSelf(records: readonly MemberRecord[]): readonly Member[] {
    const { info, tags, status } = this.#self()
    const others = records.filter(record => record.info.id !== info.id)
    return [...others.flatMap(this.#entryOf), lanMember(info, tags, status)].sort(byName)
  }

  /** Omits a member that has left and whose name another member now uses. */
  readonly #entryOf = (record: MemberRecord): Member | [] => {
    const { info, tags, state, absence } = record
    if (info.id === this.#selfId) return lanMember(this.#self().info, this.#self().tags, this.#ownStatus())
    if (state === 'left' && preferredRecord(this.#options.catalog.members.named(info.name)) !== record) return []
    return absence === undefined ? lanMember(info, tags, state) : { ...lanMember(info, tags, state), absence }
  }

  /** Lists the servers that this one has contacted in order to bootstrap or join the cluster. */
  #beforeCatalog(): readonly Member[] {
    const { formation, expect } = this.#options
    const self = this.#self()
    const others = (formation?.servers() ?? [])
      .filter(({ id }) => id !== self.info.id)
      .map(server =>
        lanMember(server, serverTags(server, expect), formation?.isReachable(server.id) === true ? 'alive' : 'failed'),
      )
    return [...others, lanMember(self.info, self.tags, self.status)].sort(byName)
  }
}
