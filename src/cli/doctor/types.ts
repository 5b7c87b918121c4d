import type { Settings } from '../../config/index.js'
import type { Client } from '../api/client.js'

/** The result of one examination, with a suggested fix. */
export interface DoctorResult {
  /** For example `ports` or `disk`. */
  readonly topic: string
  readonly state: 'good' | 'warning' | 'bad'
  readonly found: string
  readonly remedy?: string
}

/** What the examinations know about the agent. */
export interface DoctorContext {
  /** The settings that an agent would load from the files. */
  readonly settings: Settings
  readonly client: Client
  readonly answers: boolean
}

/** Checks one aspect without changing anything. Omits what cannot be observed from this machine. */
export type Examination = (patient: DoctorContext) => Promise<readonly DoctorResult[]> | readonly DoctorResult[]
