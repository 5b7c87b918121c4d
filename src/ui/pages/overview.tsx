import { withQuery } from '../api.js'
import { datacenter, linkTo } from '../route.js'
import { useLive } from '../live/live.js'
import { LoadedData } from '../components/loaded-data.js'
import { token } from '../session.js'
import { texts } from '../texts.js'
import type { AgentProblem, CheckJson, AgentConfigJson, MemberJson, ServiceSummary } from '../types.js'
import { Members, type ServerHealthJson } from './members.js'
import { Problems, problemsOf } from './problems.js'
import { SyncDenials, useSyncDenials } from './sync-denials.js'

const { overview } = texts

/** Maximum checks listed individually; the rest are only counted. */
const maxChecks = 50

/** `/v1/operator/autopilot/health` */
interface ClusterHealth {
  /** Number of servers that can fail before writes stop. */
  readonly FailureTolerance: number
  readonly Servers: readonly ServerHealthJson[]
}

/** `/v1/internal/ui/counts` */
interface Totals {
  readonly Nodes: number
  readonly Checks: number
}

/** Shows problems, counts and members. For another datacenter, shows what its servers know. */
export function Overview() {
  const inDatacenter = { dc: datacenter.value }
  const isRemoteDatacenter = datacenter.value !== ''
  const critical = useLive<readonly CheckJson[]>(withQuery('/v1/health/state/critical', inDatacenter))
  const warning = useLive<readonly CheckJson[]>(withQuery('/v1/health/state/warning', inDatacenter))
  const members = useLive<readonly MemberJson[]>(isRemoteDatacenter ? '/v1/agent/members?wan=1' : '/v1/agent/members')
  const leader = useLive<string>(withQuery('/v1/status/leader', inDatacenter))
  const config = useLive<AgentConfigJson>(isRemoteDatacenter ? undefined : '/v1/agent/config')
  const agentProblems = useLive<readonly AgentProblem[]>(isRemoteDatacenter ? undefined : '/v1/agent/problems')
  const health = useLive<ClusterHealth>(withQuery('/v1/operator/autopilot/health', inDatacenter))
  const denials = useSyncDenials()
  const failing = [critical, warning].flatMap(live => (live.state === 'ready' ? live.data : []))
  // Failed agents are reported as members, not as checks.
  const agentChecks = failing.filter(({ CheckID }) => CheckID === 'serfHealth')
  const checks = failing.filter(({ CheckID }) => CheckID !== 'serfHealth')
  const servers = health.state === 'ready' ? health.data.Servers : []
  const isInDatacenter = ({ Tags }: MemberJson): boolean => !isRemoteDatacenter || Tags.dc === datacenter.value
  const agents = members.state === 'ready' ? members.data.filter(isInDatacenter) : []
  const leaderAddress = leader.state === 'ready' ? leader.data : ''
  const problems = problemsOf({
    hasLeader: leaderAddress !== '' || leader.state !== 'ready',
    ofAgent: agentProblems.state === 'ready' ? agentProblems.data : [],
    agents,
    servers,
    checks: checks.slice(0, maxChecks),
    agentChecks,
  })
  const pending = [critical, warning, members, ...(isRemoteDatacenter ? [] : [agentProblems])].find(
    one => one.state === 'loading',
  )
  return (
    <>
      <h1>{overview.title}</h1>
      <section aria-labelledby="problems">
        {problems.length + denials.length === 0 ? (
          <LoadedData of={pending ?? critical}>
            {() => <NoProblems isPartial={token.value !== '' || critical.filtered === true} />}
          </LoadedData>
        ) : (
          <>
            <h2 id="problems">{overview.problems}</h2>
            <SyncDenials denials={denials} />
            <Problems problems={problems} />
          </>
        )}
        {checks.length > maxChecks && (
          <a href={linkTo(['services'], { status: 'critical' })}>{overview.more(checks.length - maxChecks)}</a>
        )}
      </section>
      <Counts config={config.state === 'ready' ? config.data : undefined} />
      <section aria-labelledby="members">
        <h2 id="members">{overview.members}</h2>
        {health.state === 'ready' && <Raft health={health.data} />}
        <LoadedData of={members}>
          {() => <Members members={agents} leader={leaderAddress} servers={servers} isWan={isRemoteDatacenter} />}
        </LoadedData>
      </section>
    </>
  )
}

/** Summarizes Raft health. */
function Raft({ health: { FailureTolerance, Servers } }: { readonly health: ClusterHealth }) {
  const { LastTerm = 0, LastIndex = 0 } = Servers.find(({ Leader }) => Leader) ?? {}
  return (
    <p class="sum">
      {overview.raft(Servers.length, FailureTolerance)} {LastIndex > 0 && overview.term(LastTerm, LastIndex)}
    </p>
  )
}

function NoProblems({ isPartial }: { readonly isPartial: boolean }) {
  return (
    <>
      <h2 id="problems">{overview.fine}</h2>
      <p class="fine">{isPartial ? overview.fineToken : overview.fineDetail}</p>
    </>
  )
}

function Counts({ config }: { readonly config: AgentConfigJson | undefined }) {
  const totals = useLive<Totals>(withQuery('/v1/internal/ui/counts', { dc: datacenter.value }))
  const services = useLive<readonly ServiceSummary[]>(withQuery('/v1/internal/ui/services', { dc: datacenter.value }))
  if (services.state !== 'ready') return null
  const all = services.data
  if (all.length === 0 && services.filtered === true) return null
  const sum = (of: (service: ServiceSummary) => number): number => all.reduce((before, one) => before + of(one), 0)
  const counts = [
    [overview.services, all.length, linkTo(['services'])],
    [overview.instances, sum(one => one.InstanceCount), linkTo(['services'])],
    ...(totals.state === 'ready'
      ? ([
          [overview.checks, totals.data.Checks, linkTo(['services'])],
          [overview.nodes, totals.data.Nodes, linkTo(['nodes'])],
        ] as const)
      : []),
    ...(config === undefined ? [] : [[overview.files, config.Files.length, linkTo(['files'])] as const]),
  ] as const
  return (
    <section aria-labelledby="counts">
      <h2 id="counts">{overview.counts}</h2>
      <ul class="counts">
        {counts.map(([[one, many], number, link]) => (
          <li key={one}>
            <a href={link}>
              <b>{number.toLocaleString('en')}</b> {number === 1 ? one : many}
            </a>
          </li>
        ))}
      </ul>
    </section>
  )
}
