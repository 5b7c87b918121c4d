import type { AgentResponse } from '../../api-client/types.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { MusterError } from '../../lib/errors.js'
import type { ApiClient } from './client.js'

/**
 * Requests the agent's readiness at a level. The request has a time limit, because a program that does not speak HTTP
 * may accept the connection and never respond.
 * @throws as {@link ApiClient.request}
 */
export const requestReadiness = (client: ApiClient, level: string, timeoutMs = 15_000): Promise<AgentResponse> =>
  withTimeout(
    undefined,
    timeoutMs,
    signal => client.request('GET', '/v1/agent/ready', { level }, undefined, signal),
    cause =>
      new MusterError(
        'CLI_UNREACHABLE',
        `the program at ${client.endpoint} did not respond within ${timeoutMs / 1000}s`,
        { cause },
      ),
  )
