import type { Client } from '../client.js'
import type { LeftOutList } from '../../migration/index.js'

/** An object of a cluster, as another cluster can be given it. */
export interface Held {
  /** What it is found by in both clusters. */
  readonly name: string
  /** What it says, without indexes and ids: equal in two clusters where nothing has to be done. */
  readonly content: Readonly<Record<string, unknown>>
  /** What the cluster that holds it finds it by, where that is not the name. */
  readonly id: string
}

/** What a kind of object is read with. */
export interface Reading {
  readonly client: Client
  /** Told of what the cluster holds and nobody can be given. */
  readonly leftOut: LeftOutList
  /** Wall-clock ms. */
  readonly now: number
}

/** Objects that are read as a whole, compared, and written one by one. */
export interface Kind {
  /** In the plural, as a heading. */
  readonly title: string
  /** @throws MusterError CLI_ANSWER with the status of the refusal */
  readonly read: (reading: Reading) => Promise<readonly Held[]>
  /** Whether an object with another name already serves as the wanted one. */
  readonly isEquivalent?: (wanted: Held, present: Held) => boolean
  /** Writes one that is not there, or in the place of `standing`. @throws MusterError CLI_ANSWER */
  readonly write: (client: Client, wanted: Held, standing: Held | undefined) => Promise<void>
}
