import { MusterError } from '../../lib/errors.js'

/** What tells agents with the same node ID apart. */
interface AgentLocation {
  readonly name: string
  readonly address: string
  readonly ports: { readonly lan: number }
}

/** Whether two agents with one node ID are the same. If not, one is a clone, or has been renamed or readdressed. */
export const isSameAgent = (one: AgentLocation, other: AgentLocation): boolean =>
  one.name === other.name && one.address === other.address && one.ports.lan === other.ports.lan

/** A new node ID alone is not enough for a clone whose copied tokens are bound to the original's name. */
export const cloneRemedy =
  'give the clone its own host name or node_name, delete node-id in its data directory or change node_id, and restart its agent. '
  + 'If the original was set up with "muster init" or a join token, also empty the data directory of the clone and delete any 10-init.json5 before the start, '
  + 'and then run "muster join TOKEN" with a new join token (-server for a server)'

/** The error for an agent whose node ID belongs to a member that may still be running. A retry can succeed. */
export const nodeIdInUse = ({ id, name, address }: AgentLocation & { readonly id: string }): MusterError =>
  new MusterError('CLUSTER_ID_IN_USE', `Node id ${id} is in use by ${name} (${address})`, {
    status: 503,
    hint: `if this machine was renamed or has a new address, wait a few seconds. If it is a clone: ${cloneRemedy}`,
  })
