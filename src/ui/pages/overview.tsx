import { useState } from 'preact/hooks'
import type { MemberJson, AgentProblemJson, AgentSelfJson } from '../../model/api/agent.js'
import type { CheckJson, CountsJson, ServiceSummaryJson } from '../../model/api/catalog.js'
import type { AgentConfigJson } from '../../model/api/config.js'
import type { AutopilotHealthJson } from '../../model/api/operator.js'
import type { FleetStatus } from '../../model/fleet-status.js'
import { withQuery } from '../api.js'
import { datacenter, linkTo } from '../route.js'
import { useLive, type Live } from '../live/live.js'
import { isOutage } from '../live/outage.js'
import { LoadedData } from '../components/loaded-data.js'
import { useData } from '../components/use-data.js'
import { texts } from '../texts.js'
import { Members } from './members.js'
import { Problems, problemsOf, type ProblemItem } from './problems.js'
import { SyncDenials, useSyncDenials } from './sync-denials.js'
import { fleetProblems } from './fleet-problems.js'

const { overview } = texts

/** Rows that are listed at first. */
const maxRows = 50
const refreshMs = 3000

/** Shows the status of the fleet, its problems, counts and members. */
export function Overview() {
  const inDatacenter = { dc: datacenter.value }
  const isRemoteDatacenter = datacenter.value !== ''
  const fleet = useData<FleetStatus>(withQuery('/v1/status/fleet', inDatacenter), '', refreshMs)
  const members = useLive<readonly MemberJson[]>(isRemoteDatacenter ? '/v1/agent/members?wan=1' : '/v1/agent/members')
  const leader = useLive<string>(withQuery('/v1/status/leader', inDatacenter))
  const config = useLive<AgentConfigJson>(isRemoteDatacenter ? undefined : '/v1/agent/config')
  const health = useLive<AutopilotHealthJson>(withQuery('/v1/operator/autopilot/health', inDatacenter))
  const servers = health.state === 'ready' ? health.data.Servers : []
  const { LastTerm = 0, LastIndex = 0 } = servers.find(({ Leader }) => Leader) ?? {}
  const isInDatacenter = ({ Tags }: MemberJson): boolean => !isRemoteDatacenter || Tags.dc === datacenter.value
  const leaderAddress = leader.state === 'ready' ? leader.data : ''
  return (
    <>
      <h1>{overview.title}</h1>
      {fleet.state === 'ready' && (
        <dl class="facts">
          {Object.entries(fleet.data.Summary).map(([label, text]) => (
            <>
              <dt>{label}</dt>
              <dd>{text}</dd>
            </>
          ))}
        </dl>
      )}
      <NeedsAttention fleet={fleet} hasLeader={!isOutage.value} />
      <Counts config={config.state === 'ready' ? config.data : undefined} />
      <section aria-labelledby="members">
        <h2 id="members">{overview.members}</h2>
        {LastIndex > 0 && <p class="sum">{overview.term(LastTerm, LastIndex)}</p>}
        <LoadedData of={members}>
          {all => (
            <Members
              members={all.filter(isInDatacenter)}
              leader={leaderAddress}
              servers={servers}
              isWan={isRemoteDatacenter}
            />
          )}
        </LoadedData>
      </section>
    </>
  )
}

function NeedsAttention({ fleet, hasLeader }: { readonly fleet: Live<FleetStatus>; readonly hasLeader: boolean }) {
  const [limit, setLimit] = useState(maxRows)
  const critical = useLive<readonly CheckJson[]>(withQuery('/v1/health/state/critical', { dc: datacenter.value }))
  const warning = useLive<readonly CheckJson[]>(withQuery('/v1/health/state/warning', { dc: datacenter.value }))
  const own = useLive<readonly AgentProblemJson[]>(datacenter.value === '' ? '/v1/agent/problems' : undefined)
  const self = useLive<AgentSelfJson>('/v1/agent/self')
  const denials = useSyncDenials()
  const ownNode = own.state === 'ready' && self.state === 'ready' ? self.data.Config.NodeName : undefined
  // The status of the fleet covers services and failed agents, but not the other checks of nodes.
  const isListed = ({ CheckID, ServiceID }: CheckJson): boolean =>
    fleet.state === 'refused' || (ServiceID === '' && CheckID !== 'serfHealth')
  const problems = problemsOf({
    hasLeader,
    ofAgent: own.state === 'ready' ? own.data : [],
    ofFleet:
      fleet.state === 'ready' ? fleetProblems(fleet.data, ownNode) : fleet.state === 'refused' ? [noFleet(fleet)] : [],
    checks: [critical, warning].flatMap(live => (live.state === 'ready' ? live.data.filter(isListed) : [])),
  })
  const pending = [fleet, warning].find(one => one.state === 'loading')
  return (
    <section aria-labelledby="problems">
      {problems.length + denials.length === 0 ? (
        <LoadedData<unknown> of={pending ?? critical}>
          {() => <NoProblems isPartial={fleet.state === 'ready' && fleet.data.Filtered} />}
        </LoadedData>
      ) : (
        <>
          <h2 id="problems">{overview.problems}</h2>
          <SyncDenials denials={denials} />
          <Problems problems={problems.slice(0, limit)} />
        </>
      )}
      {problems.length > limit && (
        <div class="buttons">
          <button
            type="button"
            onClick={() => {
              setLimit(Infinity)
            }}
          >
            {overview.more(problems.length - limit)}
          </button>
        </div>
      )}
    </section>
  )
}

const noFleet = ({ status, message }: { readonly status: number; readonly message: string }): ProblemItem => ({
  status: 'warning',
  title: overview.noFleet,
  detail: message,
  link: linkTo([status === 403 ? 'access' : 'nodes']),
})

function NoProblems({ isPartial }: { readonly isPartial: boolean }) {
  return (
    <>
      <h2 id="problems">{overview.fine}</h2>
      <p class="fine">{isPartial ? overview.fineToken : overview.fineDetail}</p>
    </>
  )
}

function Counts({ config }: { readonly config: AgentConfigJson | undefined }) {
  const totals = useLive<CountsJson>(withQuery('/v1/internal/ui/counts', { dc: datacenter.value }))
  const services = useLive<readonly ServiceSummaryJson[]>(
    withQuery('/v1/internal/ui/services', { dc: datacenter.value }),
  )
  if (services.state !== 'ready') return null
  const all = services.data
  if (all.length === 0 && services.filtered === true) return null
  const sum = (of: (service: ServiceSummaryJson) => number): number => all.reduce((before, one) => before + of(one), 0)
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
