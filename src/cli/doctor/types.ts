import type { Settings } from '../../config/index.js'
import type { ApiClient } from '../api/client.js'

/** The result of one examination, with a suggested fix. */
export interface DoctorResult {
  /** For example `ports` or `disk`. */
  readonly topic: string
  readonly state: 'good' | 'warning' | 'bad'
  readonly message: string
  readonly remedy?: string | undefined
  /** Set for an entry of the agent's list of problems. */
  readonly code?: string
}

export interface DoctorContext {
  readonly client: ApiClient
  readonly isReachable: boolean

  /** The settings that an agent would load from the files. */
  readonly settings: Settings
}

/** Checks one aspect without changing anything. Omits what cannot be observed from this machine. */
export type Examination = (context: DoctorContext) => Promise<readonly DoctorResult[]> | readonly DoctorResult[]
