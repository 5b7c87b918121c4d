import type { ServerUsage } from '../scale/usage.js'

/** What `watchers` and `client` measure for the section on sizing. All figures are for one of three servers. */
export interface Costs {
  watchMegabytes: number
  /** CPU seconds to deliver one change to one blocking query. */
  deliverySeconds: number
  /** Writes per second through a follower, with all processes on one machine. */
  writeRate: number
}

/** What `scale` measures at one number of idle agents. */
export interface MeasuredSize extends ServerUsage {
  readonly agents: number
  /** The response to an agent that follows the member list after one member has joined, and the whole list. */
  readonly changeBytes: number
  readonly listBytes: number
}

const short = (value: number): string => Number(value.toPrecision(2)).toLocaleString('en', { maximumFractionDigits: 3 })

const columns: Readonly<Record<string, (size: MeasuredSize) => string>> = {
  'Agents': ({ agents }) => agents.toLocaleString('en'),
  'CPU': ({ cpu }) => `${short(100 * cpu)}% of a core`,
  'Memory': ({ megabytes }) => `${short(megabytes)} MB`,
  'Open files': ({ files }) => short(files),
  'Sent': ({ bytesPerSecond }) => `${short(bytesPerSecond / 1e3)} KB/s`,
  'One join': ({ changeBytes }) => `${short(changeBytes)} bytes`,
  'Whole member list': ({ listBytes }) => `${short(listBytes / 1e3)} KB`,
}

/** The size that muster is designed for. */
const targetAgents = 10_000

/**
 * Extends the line through the smallest and the largest measured size to the target, unless that was measured. Closer
 * sizes would magnify the noise.
 */
function extrapolate(sizes: readonly MeasuredSize[]): MeasuredSize | undefined {
  const smallest = sizes[0]
  const largest = sizes.slice(1).at(-1)
  if (smallest === undefined || largest === undefined || largest.agents >= targetAgents) return undefined
  const steps = (targetAgents - largest.agents) / (largest.agents - smallest.agents)
  const at = (key: keyof MeasuredSize): number => largest[key] + steps * (largest[key] - smallest[key])
  return {
    agents: targetAgents,
    cpu: at('cpu'),
    megabytes: at('megabytes'),
    files: at('files'),
    bytesPerSecond: at('bytesPerSecond'),
    changeBytes: at('changeBytes'),
    listBytes: at('listBytes'),
  }
}

export function sizingSection(costs: Costs, sizes: readonly MeasuredSize[]): string {
  const names = Object.keys(columns)
  const cellsOf = (size: MeasuredSize): readonly string[] => Object.values(columns).map(cell => cell(size))
  const rows = [names, names.map(() => '---'), ...sizes.map(cellsOf)]
  const extrapolated = extrapolate(sizes)
  if (extrapolated !== undefined)
    rows.push(cellsOf(extrapolated).map((cell, at) => (at === 0 ? `${cell}, **extrapolated**` : cell)))
  return `## Sizing

Measured for one minute on the busiest of three servers, with its etcd, while the agents are idle. A simulated agent is a whole client agent without HTTP and DNS listeners. It uses encryption, an agent token of its own and a shared default token. It has ten services with a check each and one DNS view, and runs its heartbeats and full syncs. One in a hundred follows the whole member list. The agents do not ping each other; the benchmark reports their network coordinates at the full rate. "One join" is what an agent receives if it [follows the member list](reference/membership.md#member-lists).

${rows.map(cells => `| ${cells.join(' | ')} |`).join('\n')}

The simulated agents share the machine with the servers, which limits their number. The restart of all servers is measured with half of them, because reconnecting takes much more CPU. On a machine that is too slow for their number, they stall for seconds during that restart, and some are marked as failed. A row that is marked as extrapolated extends the line through the smallest and the largest measured size.

Add the load of your applications. A blocking query that a program sends directly to a server takes ${short(costs.watchMegabytes * 1024)} KB, including its garbage, and ${short(costs.deliverySeconds * 1e6)} µs of CPU per change. A follower accepts ${short(costs.writeRate)} writes per second.
`
}
