import { assertRoleSupported, fileAndLine, type Settings } from '../../config/index.js'
import type { AgentApi } from '../../agent/index.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { isLoopback } from '../../lib/net/listen.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import { etcdVersion } from '../../store/etcd/supervisor/index.js'

const maxNames = 10

/** Why no second server could join this one, if so. */
export async function etcdWarnings({ etcd }: Settings): Promise<readonly string[]> {
  try {
    assertRoleSupported({ engine: 'etcd' })
    await etcdVersion(etcd.program)
    return []
  } catch (error) {
    const hint = error instanceof MusterError && error.hint !== undefined ? `\n  ${error.hint}` : ''
    return [`client agents can join this server, but a second server cannot join it: ${errorMessage(error)}${hint}`]
  }
}

export const addressWarnings = ({ advertiseAddr }: Settings): readonly string[] =>
  isLoopback(advertiseAddr)
    ? [
        `only agents on this machine can join ${advertiseAddr}\n  to let other machines join, change bind_addr and restart the agent`,
      ]
    : []

/** Names what runs without a token, and so stops working under a default policy of deny. */
export function tokenWarnings(agent: Pick<AgentApi, 'services' | 'checks' | 'declared'>): readonly string[] {
  const servicesFrom = (source: string): readonly string[] =>
    [...agent.services().values()].flatMap(({ definition, origin }) =>
      origin.source.name === source && definition.token === '' ? definition.id : [],
    )
  const { templates, watches } = agent.declared
  return [
    ...listing(
      servicesFrom('api'),
      'these services were registered through the API. They stay in the catalog, but changing them now needs a token',
      'create a token for each service with "muster acl token create -service-identity NAME", and register the service again with that token',
    ),
    ...listing(
      [...agent.checks().values()].flatMap(({ type, id }) => (type === 'ttl' ? id : [])),
      'these TTL checks will fail unless their updates have a token',
      'give each application a token from "muster acl token create -service-identity NAME"',
    ),
    ...listing(
      servicesFrom('container'),
      'these services come from containers, which now need a token to register',
      'create a token that may write these services, and set it as sources.docker.token',
    ),
    ...listing(
      [
        ...[...templates.values()].flatMap(({ definition }) => (definition.token ? [] : definition.destination)),
        ...watches.flatMap(({ written, origin }) => (written.token ? [] : fileAndLine(origin))),
      ],
      'these templates and watches now need a token to read anything',
      'create a token with "muster acl token create", and set it as "token" in each template and watch',
    ),
  ]
}

function listing(names: readonly string[], problem: string, remedy: string): readonly string[] {
  return names.length === 0 ? [] : [`${problem}: ${listAtMost(names, maxNames)}\n  ${remedy}`]
}
