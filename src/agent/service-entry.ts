import type { ServiceDefinition } from '../config/index.js'
import type { LocalService, TagStatus } from './api.js'
import { contentHash } from './content-hash.js'
import type { EntryOrigin } from './sources/source.js'

const noTagStatuses: ReadonlyMap<string, TagStatus> = new Map()

/** A service's effective and registered definitions. The hash is computed lazily, since it is rarely needed. */
export class ServiceEntry implements LocalService {
  readonly definition: ServiceDefinition
  readonly origin: EntryOrigin
  readonly registered: ServiceDefinition
  readonly tagStatuses: ReadonlyMap<string, TagStatus>
  #hash: string | undefined

  constructor({ definition, origin, registered, tagStatuses }: Omit<ServiceEntry, 'contentHash'>) {
    this.definition = definition
    this.origin = origin
    this.registered = registered
    this.tagStatuses = tagStatuses
  }

  get contentHash(): string {
    this.#hash ??= contentHash(this.definition)
    return this.#hash
  }
}

export const changedEntry = (entry: ServiceEntry, change: Partial<ServiceEntry>): ServiceEntry => {
  const { definition, origin, registered, tagStatuses } = entry
  return new ServiceEntry({ definition, origin, registered, tagStatuses, ...change })
}

/** The statuses of the tags that still have a check. An edited check replaces its status with its first result. */
export const remainingTagStatuses = (before: ServiceEntry, next: ServiceDefinition): ReadonlyMap<string, TagStatus> =>
  new Map([...before.tagStatuses].filter(([tag]) => next.tagChecks?.some(one => one.tag === tag) === true))

/** Creates an entry with the tags whose checks pass. */
export function entryOf(registered: ServiceDefinition, origin: EntryOrigin, tagStatuses = noTagStatuses): ServiceEntry {
  if (registered.tagChecks === undefined)
    return new ServiceEntry({ definition: registered, origin, registered, tagStatuses: noTagStatuses })
  const declared = registered.tagChecks.map(({ tag }) => tag)
  const tags = [...registered.tags, ...declared.filter(tag => tagStatuses.get(tag)?.status === 'passing')]
  return new ServiceEntry({ definition: { ...registered, tags }, origin, registered, tagStatuses })
}
