// Decides who owns each node name. A node belongs to the cluster in which its agent runs.

import type { Fields } from '../../lib/data/plain-data.js'
import { serfHealthCheckId } from '../../model/catalog/health.js'
import type { Machine, Machines } from './machines.js'
import { exporterOf, isExportedCopy, livenessCheckId } from './mark.js'
import { statusOf, type NodeCopy } from './node-copy.js'
import { text } from '../../lib/json/lenient.js'

export interface ConsulNode {
  /** As Consul lists it. */
  readonly entry: Fields
  readonly content: NodeCopy
}

export interface ConsulMember {
  readonly name: string
  /** False once it has left or failed. */
  readonly isRunning: boolean
}

/** The maps are by node name in lower case. */
export interface ExportInput {
  readonly clusterId: string
  readonly machines: Machines
  readonly nodes: ReadonlyMap<string, ConsulNode>
  readonly members: ReadonlyMap<string, ConsulMember>
  /** Whether a copy without a member is known to be obsolete, given its name in lower case. */
  readonly isObsolete: (key: string) => boolean
}

/** Who has the name in Consul: a running agent, another muster cluster, or a node registered without an agent. */
export type ConflictReason = 'agent' | 'cluster' | 'registered'

export interface ExportPlan {
  /** The copies that are to exist, with what Consul has of them. Most are equal. */
  readonly copies: readonly { readonly wanted: NodeCopy; readonly existing: ConsulNode | undefined }[]
  /** Members that have left Consul or failed, whose nodes its leader would delete or mark every minute. */
  readonly prunes: readonly string[]
  readonly conflicts: readonly { readonly name: string; readonly reason: ConflictReason }[]
  /** Machines whose muster agent has failed, and whose Consul agent runs. */
  readonly returned: readonly Machine[]
  /**
   * Nodes that a Consul agent has taken back, and that still have the export's liveness check. The agent of 1.7 lacks
   * the permission to delete it, and a critical one would hide the node's services for good.
   */
  readonly reclaimed: readonly ConsulNode[]
  readonly removals: readonly ConsulNode[]
  /** Passing copies without a member that are not deleted, because this cluster may have lost its data. */
  readonly held: readonly string[]
}

export function planExport(input: ExportInput): ExportPlan {
  const { clusterId, machines, nodes, members } = input
  const copies: ExportPlan['copies'][number][] = []
  const prunes: string[] = []
  const conflicts: ExportPlan['conflicts'][number][] = []
  const returned: Machine[] = []
  for (const [key, machine] of machines) {
    if (machine.state === 'left') continue
    const member = members.get(key)
    const existing = nodes.get(key)
    const reason = member?.isRunning === true ? 'agent' : otherOwnerOf(existing, clusterId)
    const isFailed = machine.state === 'failed'
    if (member?.isRunning === false && !isFailed) prunes.push(member.name)
    if (reason === undefined) {
      if (machine.copy !== undefined) copies.push({ wanted: machine.copy, existing })
    } else if (!isFailed) conflicts.push({ name: machine.name, reason })
    else if (member?.isRunning === true && hasLiveAgent(existing)) {
      // A server must also leave Raft, which is the operator's decision.
      if (machine.isServer) conflicts.push({ name: machine.name, reason })
      else returned.push(machine)
    }
  }
  conflicts.push(...frozenCopies(input).map(name => ({ name, reason: 'registered' as const })))
  const reclaimed = [...nodes].flatMap(([key, node]) => (members.get(key)?.isRunning && isReclaimed(node) ? node : []))
  return { copies, prunes, conflicts, returned, reclaimed, ...planRemovals(input) }
}

/**
 * Whether each machine has its copy, no other copy exists, and no machine was a gossip member when the members were
 * last read. They need not be read again then, since an agent that joins changes its node.
 */
export function isSettled({ clusterId, machines, nodes, members }: Omit<ExportInput, 'isObsolete'>): boolean {
  const present = [...machines].filter(([, { state }]) => state !== 'left')
  const hasCopy = (key: string): boolean => exporterOf(nodes.get(key)?.entry ?? {}) === clusterId
  return present.length === nodes.size && present.every(([key]) => hasCopy(key) && !members.has(key))
}

/** If its member was pruned recently, an agent registers its node up to a minute before it gets `serfHealth`. */
function hasLiveAgent(node: ConsulNode | undefined): boolean {
  const status = statusOf(node?.content, serfHealthCheckId)
  return status === undefined ? text(node?.entry.ID) !== '' : status === 'passing'
}

/** A copy that a program has registered with a node ID is no longer updated, so it passes after its machine is gone. */
const frozenCopies = ({ clusterId, machines, nodes, members }: ExportInput): readonly string[] =>
  [...nodes]
    .filter(([key]) => ['left', 'failed'].includes(machines.get(key)?.state ?? 'left') && !members.has(key))
    .filter(([, node]) => otherOwnerOf(node, clusterId) === 'registered')
    .flatMap(([, { content }]) => (statusOf(content, livenessCheckId) === 'passing' ? content.node.Node : []))

const isReclaimed = ({ entry, content }: ConsulNode): boolean =>
  !isExportedCopy(entry) && statusOf(content, livenessCheckId) !== undefined

function otherOwnerOf(node: ConsulNode | undefined, clusterId: string): ConflictReason | undefined {
  if (node === undefined || exporterOf(node.entry) === clusterId) return undefined
  if (exporterOf(node.entry) !== '') return 'cluster'
  return statusOf(node.content, serfHealthCheckId) === undefined ? 'registered' : 'agent'
}

function planRemovals(input: ExportInput): Pick<ExportPlan, 'removals' | 'held'> {
  const { clusterId, machines, nodes, members, isObsolete } = input
  const own = [...nodes].filter(([key, { entry }]) => exporterOf(entry) === clusterId && !members.get(key)?.isRunning)
  const removals: ConsulNode[] = []
  const unknown = new Map<string, ConsulNode>()
  for (const [key, node] of own) {
    const machine = machines.get(key)
    if (machine !== undefined && machine.state !== 'left') continue
    if (machine !== undefined || statusOf(node.content, livenessCheckId) === 'critical') removals.push(node)
    else unknown.set(key, node)
  }
  const isMassDeletion = unknown.size > 1 && unknown.size * 2 >= own.length
  const held: string[] = []
  for (const [key, node] of unknown) {
    if (!isMassDeletion && isObsolete(key)) removals.push(node)
    else held.push(node.content.node.Node)
  }
  return { removals, held }
}
