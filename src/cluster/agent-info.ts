import { isIP } from 'node:net'
import { isMemberStatus, type AgentInfo, type MemberStatus } from '../catalog/index.js'
import { MusterError } from '../lib/errors.js'
import { DecodeError } from '../lib/json/decode-error.js'
import { boolean, number, object, type Decoder } from '../lib/json/decoders.js'
import { nodeNameError } from '../model/catalog/name-limits.js'
import { text } from './rpc/index.js'

const agentFields = object({
  id: text,
  name: text,
  datacenter: text,
  address: text,
  wanAddress: text,
  ports: object({ raft: number, lan: number, wan: number }),
  build: text,
  server: boolean,
  acls: (value: unknown = false) => boolean(value) || undefined,
})

/** Decodes an agent's description. The name, datacenter and addresses must be valid configuration values. */
export function agentInfo(value: unknown): AgentInfo {
  const info = agentFields(value)
  const problem = agentError(info)
  if (problem !== undefined) throw new DecodeError(` is invalid: ${problem}`)
  return info
}

export type ServerInfo = AgentInfo & { readonly server: true }

export const serverInfo = (value: unknown): ServerInfo => ({ ...agentInfo(value), server: true })

/** A status of a later release counts as `otherwise`. */
export const memberStatus =
  (otherwise: MemberStatus): Decoder<MemberStatus> =>
  value => {
    const status = text(value)
    return isMemberStatus(status) ? status : otherwise
  }

/** Validates an agent by the same rules as the configuration. Returns the problem, if any. */
function agentError({ name, datacenter, address, wanAddress, ports }: AgentInfo): string | undefined {
  if (!/^[a-z0-9_-]+$/i.test(datacenter)) return `${JSON.stringify(datacenter)} is not a valid datacenter name`
  for (const one of [address, wanAddress]) if (isIP(one) === 0) return `${JSON.stringify(one)} is not an IP address`
  if (Object.values(ports).some(port => !Number.isInteger(port) || port < -1 || port > 65535))
    return 'a port is invalid'
  return nodeNameError(name)
}

export const wrongDatacenter = ({ name, datacenter }: AgentInfo, options?: { readonly hint: string }): MusterError =>
  new MusterError('CLUSTER_WRONG_DATACENTER', `Member '${name}' part of wrong datacenter '${datacenter}'`, options)
