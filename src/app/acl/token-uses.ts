// Lists where an agent's configuration has ACL tokens of its own cluster. It leaves out `agent_recovery`, which no
// server knows, `initial_management`, which the leader creates, and the tokens of declared queries, which the folder
// `declared` checks.
import { originText, type Agent, type EntryOrigin } from '../../agent/index.js'
import { fileAndLine, isSecondary, settingKey, type AgentToken } from '../../config/index.js'
import type { ReadPermission } from '../../lib/problem.js'
import type { AgentTokens } from './agent-tokens.js'

export type AuditedToken = Exclude<AgentToken, 'agentRecovery'>

/** `location` is a file and line, or another description of where the token was set. */
export type TokenOwner =
  | {
      readonly kind: 'agent'
      readonly token: AuditedToken
      readonly key: string
      readonly isOverride: boolean
      readonly location: string | undefined
    }
  | { readonly kind: 'source'; readonly key: string; readonly location: string | undefined }
  | {
      readonly kind: 'service' | 'check'
      readonly id: string
      /** The checks that are synced with the token. */
      readonly checkIds: readonly string[]
      readonly location: string
      readonly isDeclared: boolean
      readonly requires: ReadPermission
    }
  | { readonly kind: 'watch'; readonly location: string }
  | { readonly kind: 'template'; readonly destination: string; readonly location: string }

export interface TokenUse {
  readonly secret: string
  readonly owner: TokenOwner
  /** Whether it is sent to the primary datacenter from a secondary one. */
  readonly isForPrimary?: boolean
}

type ConfiguredAgent = Pick<
  Agent,
  'settings' | 'settingOrigin' | 'services' | 'checks' | 'checksOfService' | 'declared'
>

const auditedTokens: readonly AuditedToken[] = [
  'agent',
  'default',
  'dns',
  'configFileServiceRegistration',
  'replication',
]

/** Whether a deployment can have written the token, unlike one from a request to the API. */
export const isInFiles = (owner: TokenOwner): boolean =>
  owner.kind === 'agent' ? !owner.isOverride : !('isDeclared' in owner) || owner.isDeclared

export const tokenUses = (agent: ConfiguredAgent, tokens: Pick<AgentTokens, 'own'>): readonly TokenUse[] =>
  [...ofSettings(agent, tokens), ...ofEntries(agent), ...ofConsumers(agent)].filter(({ secret }) => secret !== '')

function* ofSettings(agent: ConfiguredAgent, tokens: Pick<AgentTokens, 'own'>): Iterable<TokenUse> {
  const locationOf = (key: string): string | undefined => {
    const origin = agent.settingOrigin(key)
    return origin && fileAndLine(origin)
  }
  for (const token of auditedTokens) {
    const key = settingKey(`acl.tokens.${token}`)
    const { secret, isOverride } = tokens.own(token)
    const owner = { kind: 'agent', token, key, isOverride, location: locationOf(key) } as const
    yield { secret, owner, isForPrimary: token === 'replication' && isSecondary(agent.settings) }
  }
  const { docker } = agent.settings.sources
  const key = 'sources.docker.token'
  if (docker.enabled) yield { secret: docker.token, owner: { kind: 'source', key, location: locationOf(key) } }
}

/** An entry that only repeats the token of its source or of its service is left out. */
function* ofEntries(agent: ConfiguredAgent): Iterable<TokenUse> {
  const hasOwnToken = (secret: string, { source }: EntryOrigin): boolean =>
    secret !== '' && source.tokenKey === undefined
  const declaration = (origin: EntryOrigin) => ({
    location: originText(origin),
    isDeclared: origin.source.isDeclarative,
  })
  for (const { definition, origin } of agent.services().values()) {
    const { id, name, token: secret } = definition
    if (!hasOwnToken(secret, origin)) continue
    const checkIds = agent.checksOfService(id).map(check => check.id)
    yield {
      secret,
      owner: { kind: 'service', id, checkIds, ...declaration(origin), requires: { resource: 'service', name } },
    }
  }
  for (const { id, definition, origin, serviceId, serviceName } of agent.checks().values()) {
    const secret = definition?.token ?? ''
    if (!hasOwnToken(secret, origin) || secret === agent.services().get(serviceId)?.definition.token) continue
    const requires: ReadPermission =
      serviceId === ''
        ? { resource: 'node', name: agent.settings.nodeName }
        : { resource: 'service', name: serviceName }
    yield { secret, owner: { kind: 'check', id, checkIds: [id], ...declaration(origin), requires } }
  }
}

function* ofConsumers({ declared }: ConfiguredAgent): Iterable<TokenUse> {
  for (const { written, origin } of declared.watches)
    if (typeof written.token === 'string')
      yield { secret: written.token, owner: { kind: 'watch', location: fileAndLine(origin) } }
  for (const [destination, { definition, origin }] of declared.templates)
    yield { secret: definition.token, owner: { kind: 'template', destination, location: fileAndLine(origin) } }
}
