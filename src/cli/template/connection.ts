import type { AgentConnection } from '../../consumers/standalone/index.js'
import { hostPort } from '../../lib/net/host-port.js'
import { listsInstances } from '../../model/consumers/templates.js'
import type { TemplateApi } from '../../consumers/template/index.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import { trustAnchors } from '../../lib/text/pem-certificates.js'
import { clientSettings, type ClientSettings } from '../api/client-settings.js'
import { ApiClient } from '../api/client.js'
import { watchRequest } from '../api/watch-request.js'
import type { Io } from '../output/io.js'
import { caCertBytesKey, sslSettings } from './ssl.js'

/**
 * Resolves the connection as other commands do, from consul-template's flags.
 * @throws MusterError CLI_SETTINGS
 */
export async function connectionOf(
  flags: ParsedFlags,
  io: Io,
): Promise<AgentConnection & { readonly client: ApiClient }> {
  const value = (name: string): string | undefined => flagValue(flags, `consul-${name}`)
  const ssl = sslSettings(flags)
  const hasToken = (value('token') ?? value('token-file')) !== undefined
  const overrides = Object.entries({
    ...ssl.variables,
    HTTP_ADDR: value('addr'),
    HTTP_AUTH: value('auth'),
    ...(hasToken && { HTTP_TOKEN: value('token') ?? '', HTTP_TOKEN_FILE: value('token-file') ?? '' }),
    NAMESPACE: value('namespace'),
  })
  const env: Record<string, string> = {}
  for (const [name, text] of overrides)
    for (const key of [`CONSUL_${name}`, `MUSTER_${name}`]) {
      // An inherited variable is overridden, because it would take precedence.
      const isNeeded = key in io.env || (key.startsWith('CONSUL_') && text !== '')
      if (text !== undefined && isNeeded) env[key] = text
    }
  const aliases = { CONSUL_HTTP_TOKEN: io.env.CONSUL_TOKEN, CONSUL_HTTP_TOKEN_FILE: io.env.CONSUL_TOKEN_FILE }
  const all: Io['env'] = { ...aliases, ...io.env, ...env }
  // Even an empty flag overrides the settings file.
  const values = new Map(
    ['token', 'token-file'].flatMap(name => (value(name) === undefined ? [] : [[name, [value(name) ?? '']] as const])),
  )
  const settings = await clientSettings({ values, positional: [] }, { ...io, env: all })
  const address = [all.MUSTER_HTTP_ADDR, all.CONSUL_HTTP_ADDR].find(isNonEmpty) ?? addressOf(settings)
  const tls = ssl.ca === undefined ? settings.tls : { ...settings.tls, ca: [inlineCa(ssl.ca)] }
  const client = new ApiClient({ ...settings, tls }, () => undefined)
  return { client, get: (...request) => get(client, ...request), env: { ...env, CONSUL_HTTP_ADDR: address } }
}

function inlineCa(text: string): string {
  try {
    return trustAnchors(text)
  } catch (cause) {
    throw new MusterError('CLI_SETTINGS', `"${caCertBytesKey}" is invalid: ${errorMessage(cause)}`, { cause })
  }
}

function addressOf({ target }: ClientSettings): string {
  if (target.kind === 'unix') return `unix://${target.path}`
  return `${target.tls ? 'https://' : ''}${hostPort(target.host, target.port)}`
}

async function get(
  client: ApiClient,
  ...[target, token, signal]: Parameters<TemplateApi>
): ReturnType<AgentConnection['get']> {
  const tokenClient = token === '' ? client : client.withToken(token)
  const settled = listsInstances(target) ? `${target.includes('?') ? '&' : '?'}settled` : ''
  const { status, body, headers } = await watchRequest(tokenClient, target + settled, signal)
  const header = (name: string): string => String(headers[name] ?? '')
  return {
    status,
    body,
    index: header('x-consul-index'),
    hint: header('x-muster-hint'),
    warning: header('x-muster-warning'),
    isFiltered: header('x-consul-results-filtered-by-acls') === 'true',
    usesAcls: tokenClient.hasToken || header('x-consul-default-acl-policy') === 'deny',
  }
}
