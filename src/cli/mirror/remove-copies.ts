import { deleteNodeOperation, exporterOf, livenessCheckId } from '../../migration/index.js'
import { text } from '../../lib/json/lenient.js'
import type { Fields } from '../../lib/data/plain-data.js'
import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { count } from '../../lib/text/count.js'
import { printable } from '../../lib/text/printable.js'
import { clientFlags } from '../api/client-settings.js'
import { ApiClient } from '../api/client.js'
import type { CliCommand } from '../command.js'
import { connectToSource } from '../import/source.js'
import type { Io } from '../output/io.js'
import { readMirrorState } from '../../api-client/mirror-state.js'
import { grouped } from '../../lib/data/grouped.js'

export const command: CliCommand = {
  usage: 'mirror remove-copies -from=ADDRESS [options]',
  description:
    "Deletes the nodes that this cluster has exported from Consul's catalog, and nothing else. Turn mirror.export off first.",
  examples: [
    ['muster mirror remove-copies -from=http://consul:8500', 'after the export has stopped'],
    ['muster mirror remove-copies -from=http://consul:8500 -cluster-id=ID', 'for a muster cluster that is gone'],
  ],
  flags: [
    stringFlag('from', 'ADDRESS', 'address of a Consul agent'),
    stringFlag('from-token', 'TOKEN', 'ACL token for Consul (default: the value of -token)'),
    stringFlag('cluster-id', 'ID', "the copies' node metadata muster-cluster-id; no muster agent is contacted"),
    boolFlag('stale', 'only the copies of nodes that this cluster does not have; the export may run'),
    ...clientFlags,
  ],
  rejectsArguments: true,
  async run(flags, io) {
    const consul = await connectToSource(flags, io)
    const isSelected = await selection(flags, io)
    const nodes = await consul.get<readonly Fields[]>('/v1/catalog/nodes')
    if (nodes.length === 0)
      throw new MusterError('CLI_ANSWER', 'Consul shows no nodes', {
        hint: 'set -from-token to a token with node:write',
      })
    const filter = `CheckID == "${livenessCheckId}"`
    const checks = grouped(await consul.get<readonly Fields[]>('/v1/health/state/any', { filter }), ({ Node }) =>
      text(Node),
    )
    const copies = nodes.filter(node => isSelected({ ...node, Checks: checks.get(text(node.Node)) }))
    for (const node of copies) {
      await consul.put('/v1/txn', {}, [deleteNodeOperation(node)])
      io.out(`Removed ${printable(text(node.Node))}\n`)
    }
    io.out(`Removed the copies of ${count(copies.length, 'node')}.\n`)
    return 0
  },
}

async function selection(flags: ParsedFlags, io: Io): Promise<(node: Fields) => boolean> {
  const id = flagValue(flags, 'cluster-id')
  const isStaleOnly = flagIsSet(flags, 'stale')
  if (id === '' || (id !== undefined && isStaleOnly))
    throw new MusterError('USAGE', '-cluster-id needs an ID, and cannot be combined with -stale')
  if (id !== undefined) return node => exporterOf(node) === id
  const muster = await ApiClient.connect(flags, io)
  const { ClusterID = '', Export = false } = (await readMirrorState(muster)) ?? {}
  if (ClusterID === '')
    throw new MusterError('CLI_ANSWER', 'this agent is in no muster cluster that could have exported anything', {
      hint: 'specify a muster agent with -http-addr, or the cluster with -cluster-id',
    })
  if (!isStaleOnly) {
    if (!Export) return node => exporterOf(node) === ClusterID
    throw new MusterError('CLI_ANSWER', 'the export is running, and would write the copies again', {
      hint: 'set mirror.export = false on all servers first',
    })
  }
  // The export restores the copy of a node that this token cannot read.
  const known = new Set(
    (await muster.get<readonly Fields[]>('/v1/agent/members')).map(one => text(one.Name).toLowerCase()),
  )
  if (known.size === 0)
    throw new MusterError('CLI_ANSWER', 'muster shows no members', { hint: 'set -token to a token with node:read' })
  return node => exporterOf(node) === ClusterID && !known.has(text(node.Node).toLowerCase())
}
