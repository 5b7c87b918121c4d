import type { DeployRequest } from '../../deploy/index.js'
import type { ParsedFlags } from '../../lib/process/flags.js'
import type { ApiClient } from '../api/client.js'
import type { Io } from '../output/io.js'

/** What the command line gives a deployment. */
export interface Invocation {
  readonly request: DeployRequest
  readonly flags: ParsedFlags
  readonly client: ApiClient
  readonly io: Io
}
