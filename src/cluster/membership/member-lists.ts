import type { MemberRecord } from '../../catalog/index.js'
import { byName, lanMember, preferredRecord } from '../member-entries.js'
import { serverTags } from '../member-tags.js'
import type { Member, MemberStatus, ServerInfo } from '../types.js'
import type { MembershipOptions } from './types.js'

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
  readonly #options: Pick<MembershipOptions, 'catalog' | 'formation' | 'self' | 'expect'>
  readonly #ownStatus: () => MemberStatus
  /** Valid while the catalog returns the same array of records, and this server has the same status. */
  #cached:
    | { readonly records: readonly MemberRecord[]; readonly status: MemberStatus; readonly members: readonly Member[] }
    | undefined

  constructor(options: MembershipOptions, ownStatus: () => MemberStatus) {
    this.#options = options
    this.#ownStatus = ownStatus
  }

  /** Returns all members by name. Until the catalog has loaded, these are only the servers. */
  all(): readonly Member[] {
    const { catalog } = this.#options
    if (!catalog.loaded) return this.#beforeCatalog()
    const [records, status] = [catalog.members.all(), this.#ownStatus()]
    if (this.#cached?.records !== records || this.#cached.status !== status)
      this.#cached = { records, status, members: this.#fromRecords(records) }
    return this.#cached.members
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

  /** Omits members that have left and whose name another member now uses. */
  #fromRecords(records: readonly MemberRecord[]): readonly Member[] {
    const self = this.#self()
    const { members } = this.#options.catalog
    const visible = records.filter(
      ({ info, state }) =>
        info.id !== self.info.id
        && (state !== 'left' || preferredRecord(members.named(info.name))?.info.id === info.id),
    )
    return [
      ...visible.map(({ info, tags, state, absence }) => ({
        ...lanMember(info, tags, state),
        ...(absence && { absence }),
      })),
      lanMember(self.info, self.tags, self.status),
    ].sort(byName)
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
