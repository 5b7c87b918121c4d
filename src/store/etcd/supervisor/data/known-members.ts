import { errorMessage } from '../../../../lib/errors.js'
import type { Logger } from '../../../../lib/telemetry/index.js'
import { readMembers, withPreviousUrls, writeMembers } from './member-file.js'
import type { PeerRelocation } from '../peers/peer-relocation.js'
import type { KnownPeer } from '../types.js'

/** `self` is this member's name and advertised peer URL. */
export interface KnownMembersOptions {
  readonly directory: string
  readonly self: { readonly name: string; readonly peerUrl: () => string }
  /** Routes peer traffic to members whose addresses have changed. Notified of every change to the list. */
  readonly relocation: PeerRelocation
  readonly log: Logger
}

/** The last known members of the etcd cluster, persisted across restarts. */
export class KnownMembers {
  readonly #options: KnownMembersOptions
  #list: readonly KnownPeer[]
  /** Whether the last change failed to persist. */
  #isUnsaved = false

  constructor(options: KnownMembersOptions) {
    this.#options = options
    this.#list = readMembers(options.directory)
    options.relocation.setMembers(this.#list)
  }

  get list(): readonly KnownPeer[] {
    return this.#list
  }

  /** This member's current and previous peer URLs as known to the cluster, newest first. */
  get localUrls(): readonly string[] {
    const self = this.#list.find(({ name }) => name === this.#options.self.name)
    return self === undefined ? [] : [...self.peerUrls, ...[...(self.previousUrls ?? [])].reverse()]
  }

  /** Updates the member list and persists it if it changed. */
  update(members: readonly KnownPeer[]): void {
    const { directory, self, relocation, log } = this.#options
    const updated = withPreviousUrls(this.#list, members, { name: self.name, peerUrl: self.peerUrl() })
    if (JSON.stringify(updated) === JSON.stringify(this.#list) && !this.#isUnsaved) return
    this.#list = updated
    relocation.setMembers(updated)
    try {
      writeMembers(directory, updated)
      this.#isUnsaved = false
    } catch (error) {
      if (!this.#isUnsaved) log.warn('failed to persist the list of members; retrying', { reason: errorMessage(error) })
      this.#isUnsaved = true
    }
  }

  /** Clears the list after its file was moved aside with the data. */
  clear(): void {
    this.#list = []
    this.#options.relocation.setMembers([])
  }
}
