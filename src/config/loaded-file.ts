import type { FileSubject } from './file-subjects.js'
import type { ConfigFormat } from './read/syntax/index.js'
import type { Diagnostic } from './types.js'

/** The outcome of a load for one config file. */
export interface LoadedFile {
  readonly path: string
  readonly format: ConfigFormat
  /**
   * `applied`: the current content is running. `last-good`: it is invalid, and its previous content keeps running.
   * `refused`: it is invalid, and none of it is running.
   */
  readonly state: 'applied' | 'last-good' | 'refused'
  /** It is refused although a version of it has run before, which is no longer valid either. */
  readonly hasLostContent?: boolean
  /** Number of services and checks from this file, including checks inside services. */
  readonly services: number
  readonly checks: number
  /** Hex SHA-256 of the newest bytes; '' if they could not be read. */
  readonly hash: string
  readonly diagnostics: readonly Diagnostic[]
  /** What its newest and its running content describe. */
  readonly subjects: readonly FileSubject[]
}
