import type { ParsedFlags } from '../../lib/process/flags.js'
import type { ApiClient } from '../api/client.js'
import type { Io } from '../output/io.js'
import type { DeployOptions } from './options.js'

/** What the command line gives a deployment. */
export interface Invocation {
  readonly options: DeployOptions
  readonly flags: ParsedFlags
  readonly client: ApiClient
  readonly io: Io
}

export interface Context extends Invocation {
  /** A temporary directory, which is deleted at the end. */
  readonly directory: string
}
