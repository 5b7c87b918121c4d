import { isUuid } from '../../lib/text/uuid.js'
import { boolean, checked, object, type Decoded } from '../../lib/json/decoders.js'
import { MusterError } from '../../lib/errors.js'
import { enrolledNameError } from '../../model/acl/join-scope.js'
import { items, text } from '../rpc/index.js'

export const agentSecrets = checked(
  object({ agent: text, config_file_service_registration: text, dns: text }),
  'three different UUIDs',
  secrets => new Set(Object.values(secrets).filter(isUuid)).size === 3,
)

function nodeName(value: unknown): string {
  const error = enrolledNameError('the node name', text(value))
  if (error !== undefined) throw new MusterError('ENROLL_INVALID_NAME', error, { status: 400, hint: 'set node_name' })
  return text(value)
}

const uuid = checked(text, 'a UUID', isUuid)

/** A machine's request to enroll. Its errors quote no secret. */
export const enrollmentRequest = object({
  node: nodeName,
  nodeId: (value: unknown) => uuid(value).toLowerCase(),
  /** The secret of the join token. */
  secret: text,
  server: boolean,
  probeKey: text,
  /** The configured datacenter; '' accepts any. */
  datacenter: text,
  secrets: agentSecrets,
})
export type EnrollmentRequest = Decoded<typeof enrollmentRequest>

export const grantFields = {
  key: text,
  servers: items(String, 64),
  datacenter: text,
  primaryDatacenter: text,
  domain: text,
  defaultPolicy: text,
  downPolicy: text,
  enableKeyListPolicy: boolean,
  enableTokenReplication: boolean,
}
