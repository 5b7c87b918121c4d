import type { AgentClient } from '../../../api-client/types.js'

/** Identifies an object in both clusters. `kind` is the title of its kind. */
export interface ObjectName {
  readonly kind: string
  readonly name: string
}

/** Only keys, the IDs of services and checks, and the selectors of binding rules are case-sensitive. */
export const referenceOf = ({ kind, name }: ObjectName): string =>
  `${kind}\n${['keys', 'services', 'checks', 'binding rules'].includes(kind) ? name : name.toLowerCase()}`

export interface SourceObject extends ObjectName {
  /** `created` is in Unix milliseconds. */
  readonly token?: { readonly secret: string; readonly created: number; readonly isBound: boolean }
}

export interface ListedObject extends SourceObject {
  /** Differs from that of an earlier object with the same name, and survives updates. */
  readonly identity: string
  readonly description?: string
  /** The objects that it links to or is a part of. */
  readonly uses?: readonly ObjectName[]
  /** Why it must not be deleted, even if it was imported. */
  readonly protection?: string | undefined
  /** The cluster manages it, so it is not worth reporting unless it was imported. */
  readonly isManaged?: boolean
  /** @throws MusterError CLI_ANSWER, CLI_UNREACHABLE */
  readonly remove: (client: AgentClient) => Promise<unknown>
}

/** An object of the destination that the source does not have. */
export interface AbsentObject {
  readonly object: ListedObject
  readonly state: 'prunable' | 'deleted' | 'retained'
  /** Why it is retained. */
  readonly why: string
}
