import { MusterError } from '../../lib/errors.js'
import { previousRelease } from '../../version.js'
import { tryReadSelf } from './agent-self.js'
import type { ApiClient } from './client.js'

/** Returns the version of a Consul agent, or undefined for a muster agent or one that reports no version. */
export async function consulVersion(client: ApiClient): Promise<string | undefined> {
  const { Config } = await tryReadSelf(client)
  return Config?.MusterVersion === undefined ? Config?.Version : undefined
}

/** Returns the error for an agent that lacks what a command needs, because it is Consul or an earlier release. */
export async function unsupportedCommand(client: ApiClient, command: string): Promise<MusterError> {
  const version = await consulVersion(client)
  const found = version === undefined ? 'an earlier release of muster, or Consul' : `Consul ${version}`
  return new MusterError(
    'CLI_UNSUPPORTED',
    `the agent at ${client.endpoint} does not support "muster ${command}": it is ${found}`,
    {
      hint: `run muster ${previousRelease} or later there, or set -http-addr to the address of such an agent`,
    },
  )
}

/**
 * GETs JSON from a muster-only endpoint.
 * @throws MusterError CLI_CONSUL if the agent is Consul; otherwise as {@link ApiClient.get}
 */
export async function getMusterOnly<Body>(client: ApiClient, path: string, feature: string): Promise<Body> {
  try {
    return await client.get<Body>(path)
  } catch (error) {
    const version = error instanceof MusterError && error.status === 404 ? await consulVersion(client) : undefined
    if (version === undefined) throw error
    throw new MusterError('CLI_CONSUL', `the agent is Consul ${version}, which has no ${feature}`, {
      cause: error,
      hint: 'set -http-addr to the address of a muster agent',
    })
  }
}
