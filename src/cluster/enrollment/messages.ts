import { isUuid } from '../../lib/text/uuid.js'
import { MusterError } from '../../lib/errors.js'
import type { AgentSecrets, EnrollmentGrant } from '../../model/acl/enrollment.js'
import { enrolledNameError } from '../../model/acl/join-scope.js'
import { invalidMessage, MessageReader } from '../rpc/index.js'

/** A machine's request to enroll. */
export interface EnrollmentRequest {
  /** The secret of the join token. */
  readonly secret: string
  readonly server: boolean
  readonly node: string
  readonly nodeId: string
  readonly probeKey: string
  /** The configured datacenter; '' accepts any. */
  readonly datacenter: string
  readonly secrets: AgentSecrets
}

/** @throws MusterError CLUSTER_MESSAGE, ENROLL_INVALID_NAME; neither quotes a secret */
export function readEnrollmentRequest(body: unknown): EnrollmentRequest {
  const request = new MessageReader(body, 'the request to enroll')
  const node = request.text('node')
  const nodeId = request.text('nodeId')
  const error = enrolledNameError('the node name', node)
  if (error !== undefined) throw new MusterError('ENROLL_INVALID_NAME', error, { status: 400, hint: 'set node_name' })
  if (!isUuid(nodeId)) throw invalidMessage('the node ID in the request to enroll is not a UUID')
  return {
    secret: request.text('secret'),
    server: request.flag('server'),
    node,
    nodeId: nodeId.toLowerCase(),
    probeKey: request.text('probeKey'),
    datacenter: request.text('datacenter'),
    secrets: readAgentSecrets(request.object('secrets')),
  }
}

/** @throws MusterError CLUSTER_MESSAGE unless they are three different UUIDs */
export function readAgentSecrets(reader: MessageReader): AgentSecrets {
  const secrets = {
    agent: reader.text('agent'),
    config_file_service_registration: reader.text('config_file_service_registration'),
    dns: reader.text('dns'),
  }
  const all = Object.values(secrets)
  if (!all.every(isUuid) || new Set(all).size < all.length)
    throw invalidMessage("the secrets of an agent's tokens must be different UUIDs")
  return secrets
}

/** @throws MusterError CLUSTER_MESSAGE */
export const readEnrollmentGrant = (grant: MessageReader): EnrollmentGrant => ({
  key: grant.text('key'),
  servers: grant.list('servers', 64, String),
  datacenter: grant.text('datacenter'),
  primaryDatacenter: grant.text('primaryDatacenter'),
  domain: grant.text('domain'),
  defaultPolicy: grant.text('defaultPolicy'),
  downPolicy: grant.text('downPolicy'),
  enableKeyListPolicy: grant.flag('enableKeyListPolicy'),
  enableTokenReplication: grant.flag('enableTokenReplication'),
})
