import { createHash } from 'node:crypto'
import type { DeniedSyncEntry } from '../../catalog/index.js'
import { tryParseJson } from '../../lib/data/plain-data.js'
import { shellWord } from '../../lib/text/shell-word.js'
import { isIdentityName } from '../../model/acl/identity-names.js'
import { isEnrolledName } from '../../model/acl/join-scope.js'
import { ruleFor } from '../../policy/index.js'
import type { HealthReads, SyncDenial } from '../api.js'
import type { EntryOrigin } from '../sources/source.js'
import type { EntryTokens } from './entry-tokens.js'

interface DenialContext {
  readonly local: HealthReads
  readonly tokens: Pick<EntryTokens, 'hasOwn'>
  readonly node: string
  readonly datacenter: string
}

const renewTokens = 'muster acl agent-tokens'

/** Adds to a server's denial what the agent knows of the entry, and the command that fixes it. */
export function describeDenial(denial: DeniedSyncEntry, context: DenialContext): SyncDenial {
  const { local, tokens, node } = context
  const { kind, id, reason } = denial
  const check = kind === 'check' ? local.checks().get(id) : undefined
  const service = local.services().get(kind === 'service' ? id : (check?.serviceId ?? ''))
  const name = service?.definition.name ?? ''
  const origin = (check ?? service)?.origin
  const permission =
    denial.permission
    ?? (name === '' ? `node:write on ${JSON.stringify(node)}` : `service:write on ${JSON.stringify(name)}`)
  // `agent-tokens` replaces the tokens of the node and of services in files, but not the default token.
  const usesAgentTokens =
    kind === 'node' || (!tokens.hasOwn(kind, id) && service?.origin.source.defaultToken !== 'default')
  const tokenKeys = denial.tokenKey === undefined ? [] : [denial.tokenKey]
  const entry = { kind, id, service: name, origin, permission, tokenKeys }
  if (usesAgentTokens && name !== '' && denial.joinLimit !== undefined)
    return { ...entry, ...beyondJoinLimit(denial.joinLimit, denial.accessor ?? '', name) }
  if (usesAgentTokens || (name !== '' && permission.startsWith('node:'))) return { ...entry, reason, fix: renewTokens }
  // Without an accessor, the fix is a new token, which goes into the setting of the entry's source.
  const sourceKey = (denial.accessor ?? '') === '' ? origin?.source.tokenKey : undefined
  if (sourceKey !== undefined) tokenKeys.push(sourceKey)
  return { ...entry, reason, fix: ownTokenFix({ ...denial, permission }, grantFor(name, context), origin) }
}

/** The fix adds only the denied service, since the operator has limited the machine on purpose. */
function beyondJoinLimit(
  limit: readonly string[],
  accessor: string,
  service: string,
): Pick<SyncDenial, 'reason' | 'fix'> {
  const grant = isEnrolledName(service) ? `service-identity ${service}` : 'policy-name POLICY'
  const forNewMachines = isEnrolledName(service) ? `with -service=${service} too` : 'without -service'
  return {
    reason: `the join token of this machine has limited it to ${limit.map(name => JSON.stringify(name)).join(', ')}`,
    fix: `muster acl token update -id ${accessor} -append-${grant}  # on a server, then "muster reload" here; for new machines, create a join token ${forNewMachines}`,
  }
}

/** The flag of `acl token` that grants write permission on a service, or on the node for ''. */
function grantFor(service: string, { node, datacenter }: DenialContext): string {
  if (!isIdentityName(service || node)) return 'policy-name POLICY'
  return service === '' ? `node-identity ${node}:${datacenter}` : `service-identity ${service}`
}

interface Permission {
  readonly resource: 'node' | 'service'
  readonly access: 'read' | 'write'
  readonly name: string
}

/** Parses a permission such as `service:write on "web"`. */
const parseWrite = (permission: string): Permission => ({
  resource: permission.startsWith('node:') ? 'node' : 'service',
  access: 'write',
  name: String(tryParseJson(permission.slice(permission.indexOf('"')))),
})

/** Uses a policy, because an identity would also let the token read all services. */
export function grantToToken(accessor: string, permission: Permission): string {
  const rule = ruleFor({ ...permission, isPrefix: false })
  const prefix = permission.access === 'write' ? 'register' : 'read'
  const policy = `${prefix}-${createHash('sha256').update(`${accessor} ${rule}`).digest('hex').slice(0, 8)}`
  return `muster acl policy create -name ${policy} -rules ${shellWord(rule)} && muster acl token update -id ${accessor} -append-policy-name ${policy}`
}

/** The fix for an entry that is synced with a token of its own. */
function ownTokenFix(
  { accessor = '', permission = '' }: DeniedSyncEntry,
  grant: string,
  origin: EntryOrigin | undefined,
): string {
  if (accessor !== '') return `${grantToToken(accessor, parseWrite(permission))} && muster reload`
  const { isDeclarative = false, name = '', tokenKey = `"token" in the ${name}` } = origin?.source ?? {}
  const use = isDeclarative ? `set it as ${tokenKey}` : 'register again with it'
  return `muster acl token create -${grant}  # then ${use}`
}
