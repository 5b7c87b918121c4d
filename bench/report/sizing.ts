/** What `scale`, `watchers` and `client` measure for the sizing table. All figures are for one of three servers. */
export interface Costs {
  /** The number of agents that `scale` ran. */
  agents: number
  /** Resident memory of a server and its etcd without client agents, and for each one with ten services. */
  baseMegabytes: number
  agentMegabytes: number
  /** Share of a core that an idle agent costs the server's process. */
  agentCpu: number
  memberBytes: number
  watchMegabytes: number
  /** CPU seconds to deliver one change to one blocking query. */
  deliverySeconds: number
  /** Writes per second through a follower, with all processes on one machine. */
  writeRate: number
}

const sizes = [100, 1000, 10_000]
const servers = 3
const watchesPerAgent = 5
/** Seconds between an agent's writes, and between the changes that a watch sees. */
const period = 60
/** The server's resources. Open files are those of the packaged systemd unit. */
const available = { megabytes: 4096, files: 65_536, bytesPerSecond: 125e6 }

const short = (value: number): string => Number(value.toPrecision(2)).toLocaleString('en', { maximumFractionDigits: 3 })

/** Returns each resource's use by this many agents, and which share of its limit that is. */
function usage(costs: Costs, agents: number): readonly { name: string; text: string; share: number }[] {
  const watches = (agents * watchesPerAgent) / servers
  const cpu = agents * costs.agentCpu + (watches * costs.deliverySeconds) / period
  const megabytes = costs.baseMegabytes + agents * costs.agentMegabytes + watches * costs.watchMegabytes
  // Each agent has a connection for heartbeats and one for events.
  const files = (2 * agents) / servers + watches
  // An agent fetches the list at most every 10 ms per member, and at least every 10 s.
  const listBytes = ((agents / servers) * agents * costs.memberBytes) / Math.min(10, agents / 100)
  return [
    { name: 'CPU', text: `${short(100 * cpu)}% of a core`, share: cpu },
    { name: 'Memory with etcd', text: `${short(megabytes)} MB`, share: megabytes / available.megabytes },
    { name: 'Writes', text: `${short(agents / period)}/s`, share: agents / period / costs.writeRate },
    { name: 'Open files', text: short(files), share: files / available.files },
    {
      name: 'Member lists during churn',
      text: `${short(listBytes / 1e6)} MB/s`,
      share: listBytes / available.bytesPerSecond,
    },
  ]
}

export function sizingSection(costs: Costs): string {
  const columns = sizes.map(agents => usage(costs, agents))
  const line = (name: string, cells: readonly string[]): string => `| ${[name, ...cells].join(' | ')} |`
  const closest = columns.map(column => column.reduce((worst, one) => (one.share > worst.share ? one : worst)))
  return `## Sizing

**Measured** on one of three servers, with ${costs.agents.toLocaleString('en')} simulated agents of ten services each:

| Cost | Value |
| --- | --- |
| A server and its etcd without agents | ${short(costs.baseMegabytes)} MB |
| An idle agent | ${short(costs.agentMegabytes * 1024)} KB, and ${short(costs.agentCpu * 1e6)} µs of CPU per second |
| A member in the member list | ${short(costs.memberBytes)} bytes |
| A blocking query | ${short(costs.watchMegabytes * 1024)} KB, and ${short(costs.deliverySeconds * 1e6)} µs of CPU per change |
| Writes through a follower | ${short(costs.writeRate)} per second |

**Extrapolated** linearly from those costs, for each of three servers. Each agent has ten services and ${watchesPerAgent} watches; it writes once a minute, and each watch sees a change once a minute. Churn means that members join or leave all the time, so that every agent keeps fetching the member list.

${line(
  'Resource',
  sizes.map(agents => `${agents.toLocaleString('en')} agents`),
)}
${line(
  '---',
  sizes.map(() => '---'),
)}
${(columns[0] ?? [])
  .map(({ name }, at) =>
    line(
      name,
      columns.map(column => column[at]?.text ?? ''),
    ),
  )
  .join('\n')}
${line(
  '**First limit**',
  closest.map(({ name, share }) => `${name}: ${short(100 * share)}% of its limit`),
)}

The limits are one core, 4 GB, the measured write rate, 65,536 open files and a link of 1 Gbit/s. CPU does not include writes or member lists.
`
}
