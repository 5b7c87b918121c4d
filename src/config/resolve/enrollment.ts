import type { AgentEnrollment } from '../../model/acl/enrollment.js'
import { sameName } from '../../lib/text/same-name.js'
import { merge, type Merged } from '../combine/merge.js'
import { isHostPort } from './cluster.js'
import type { InterfaceAddress } from './interface-address.js'
import type { AgentHistory } from './mode.js'
import type { SettingsReader } from './settings-reader.js'

interface EnrollmentContext {
  readonly hostname: string
  readonly dev: boolean
  readonly interfaces: (() => readonly InterfaceAddress[]) | undefined
  /** Undefined if the data directory is not read, as for `validate`. */
  readonly history: AgentHistory | undefined
}

type Written = Readonly<Record<string, unknown>>

/**
 * Adds to the written settings what an enrollment supplies. The files take precedence, except that ACLs stay enabled,
 * and that an agent denies everything until it has enrolled.
 * @param reader reads `merged`
 */
export function applyEnrollment(
  merged: Merged,
  reader: SettingsReader,
  context: EnrollmentContext,
): { readonly merged: Merged; readonly state: 'none' | 'pending' | 'done'; readonly node?: string } {
  const { history } = context
  const hasFile = reader.text('join_token_file') !== ''
  const enrollment = ownEnrollment(reader, context)
  const hasCredentials = reader.text('acl.tokens.agent') !== '' || history?.hasAgentToken === true || history?.etcd
  if (hasFile && context.dev)
    reader.report('join_token_file', {
      code: 'dev-mode',
      message: '-dev runs a single server, which joins no others: "join_token_file" cannot be used with it',
      hint: 'leave out -dev, and specify a directory with -data-dir',
    })
  // The enrollment of another node counts like a token file, so that a clone does not run unprotected.
  const needsEnrollment = (hasFile || history?.enrollment !== undefined) && hasCredentials !== true
  if (enrollment === undefined && !needsEnrollment) return { merged, state: 'none' }
  if (reader.written('acl.enabled') === false)
    reader.report('acl.enabled', {
      severity: 'warning',
      code: 'ignored-key',
      message: '"acl.enabled" is ignored: an agent that joins with a join token always enforces ACLs',
      hint: 'remove it',
    })
  const layered = (defaults: Written, acl: Written): Merged => ({
    ...merged,
    value: merge([{ value: defaults }, { value: merged.value }, { value: { acl: { ...acl, enabled: true } } }]).value,
  })
  if (enrollment !== undefined)
    return { merged: layered(defaultsOf(enrollment, reader, context), {}), state: 'done', node: enrollment.node }
  if (history === undefined) return { merged: layered({}, {}), state: 'none' }
  return { merged: layered({}, { default_policy: 'deny', down_policy: 'deny' }), state: 'pending' }
}

/** Whether the agent has enrolled, or is a client agent only because of `muster join ADDRESS`. */
export const hasJoined = (history: AgentHistory | undefined, { server, retry_join, start_join }: Written): boolean =>
  history?.enrollment !== undefined
  || (history?.role === 'client' && (server ?? retry_join ?? start_join) === undefined)

/**
 * Tokens are bound to a node name, which an agent retains when the host name changes. A client agent that can enroll
 * again tries that first, since it may be a clone.
 */
function ownEnrollment(reader: SettingsReader, { history, hostname }: EnrollmentContext): AgentEnrollment | undefined {
  const enrollment = history?.enrollment
  if (enrollment === undefined || enrollment.isCopy === true) return undefined
  const followsHost = !enrollment.server && reader.text('join_token_file') !== '' && enrollment.retainedFor !== hostname
  const name = reader.text('node_name') || (followsHost ? hostname : enrollment.node)
  // A member of a cluster cannot wait for an enrollment.
  return sameName(name, enrollment.node) || history?.etcd === true ? enrollment : undefined
}

function defaultsOf(enrollment: AgentEnrollment, reader: SettingsReader, { interfaces }: EnrollmentContext): Written {
  const isUnset = (...keys: readonly string[]): boolean => keys.every(key => reader.written(key) === undefined)
  const joinsOthers = reader.list('retry_join').length + reader.list('start_join').length > 0
  // On a machine with several networks, this is the address that reaches the servers.
  const advertises =
    isUnset('bind_addr', 'advertise_addr') && interfaces?.().some(({ address }) => address === enrollment.address)
  return {
    server: enrollment.server,
    encrypt: enrollment.key,
    datacenter: enrollment.datacenter,
    primary_datacenter: enrollment.primaryDatacenter,
    domain: enrollment.domain,
    // 0.4.0 persisted the arguments of `muster join` without validating them.
    ...(!joinsOthers && { retry_join: enrollment.servers.filter(isHostPort) }),
    ...(advertises === true && { advertise_addr: enrollment.address }),
    acl: {
      default_policy: enrollment.defaultPolicy,
      down_policy: enrollment.downPolicy,
      enable_key_list_policy: enrollment.enableKeyListPolicy,
      enable_token_replication: enrollment.enableTokenReplication,
      tokens: enrollment.secrets,
    },
  }
}
