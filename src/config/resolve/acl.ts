import { milliseconds, type Duration } from '../../lib/time/duration.js'
import { unusableValue } from '../read/unusable-value.js'
import type { SettingsReader } from './settings-reader.js'

const downPolicies = ['allow', 'deny', 'extend-cache', 'async-cache'] as const

export function resolveAcl(reader: SettingsReader) {
  const written = reader.text('acl.down_policy')
  return {
    enabled: reader.flag('acl.enabled'),
    defaultPolicy: reader.text('acl.default_policy') === 'deny' ? 'deny' : 'allow',
    /** Applies on a client agent while no server responds. */
    downPolicy: downPolicies.find(one => one === written) ?? 'extend-cache',
    /** How long a client agent caches a token's permissions. */
    ttl: shortestTtl(reader),
    enableKeyListPolicy: reader.flag('acl.enable_key_list_policy'),
    /** Whether a secondary datacenter also replicates tokens from the primary. */
    enableTokenReplication: reader.flag('acl.enable_token_replication'),
    /**
     * Which agent tokens set over the API are persisted across restarts. By default, only those whose request specifies
     * it.
     */
    tokenPersistence: tokenPersistence(reader),
    /** Secrets; '' for none. */
    tokens: {
      initialManagement: reader.text('acl.tokens.master'),
      default: reader.text('acl.tokens.default'),
      agent: reader.text('acl.tokens.agent'),
      agentRecovery: reader.text('acl.tokens.agent_master'),
      replication: reader.text('acl.tokens.replication'),
      configFileServiceRegistration: reader.text('acl.tokens.config_file_service_registration'),
      dns: reader.text('acl.tokens.dns'),
    },
  } as const
}

/**
 * Servers return a token's permissions in one response, so the shortest TTL applies. A role TTL of 0s, the default, is
 * ignored.
 */
function shortestTtl(reader: SettingsReader): Duration {
  const token = reader.duration('acl.token_ttl')
  const policy = reader.duration('acl.policy_ttl')
  const role = reader.duration('acl.role_ttl')
  return milliseconds(Math.min(token, policy, role === 0 ? token : role))
}

function tokenPersistence(reader: SettingsReader): 'all' | 'on-request' | 'none' {
  const key = 'acl.enable_token_persistence'
  if (reader.written(key) === undefined) return 'on-request'
  return reader.flag(key) ? 'all' : 'none'
}

/** The text of a reference is no secret: it is in the repository, and easy to guess. */
export function rejectUnexpandedTokens(reader: SettingsReader): void {
  for (const [name, secret] of Object.entries(reader.map('acl.tokens')))
    if (/\$\{.*\}|\{\{.*\}\}/.test(secret))
      reader.report(`acl.tokens.${name}`, {
        code: unusableValue,
        message: `"acl.tokens.${name}" has a reference that was not expanded, so its text would be the secret`,
        hint: 'write the secret itself, or start the agent with -config-expand-env',
      })
}
