import type { ComponentChildren } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import type { AgentServiceJson, OverrideJson, AgentSelfJson } from '../../model/api/agent.js'
import type { InstanceJson, NodeDetailsJson, ServiceJson, CheckJson } from '../../model/api/catalog.js'
import type { FleetStatus } from '../../model/fleet-status.js'
import { ApiError, read, request, withQuery } from '../api.js'
import { queryParam, datacenter, linkTo } from '../route.js'
import { useLive, type Live } from '../live/live.js'
import { ConfirmedAction, type Confirmation } from '../components/action.js'
import { OriginLink } from '../components/origin.js'
import { stateOf, StatusMark, worst } from '../components/status.js'
import { agentRefreshMs, useData } from '../components/use-data.js'
import { endpointOf } from '../instances.js'
import { visit } from '../navigation.js'
import { texts } from '../texts.js'
import { AgentReport, hasAgent, ProblemCount } from './agent-report.js'
import { AdvisoryChecks, Checks, TagChecks } from './checks.js'
import { Overrides, removesService } from './overrides.js'
import { MaintenanceButton } from './maintenance.js'

const { service: words } = texts

interface InstanceProps {
  readonly instance: InstanceJson
  readonly isOpen: boolean
  /** Whether the last navigation led to it, so that it scrolls into view. */
  readonly isLinked: boolean
  readonly onToggle: () => void
  /** Called for every click in the row. */
  readonly onClick: () => void
  /** The state of its node's agent, which is the source of the details: reachable, failed or absent. */
  readonly agent: 'reachable' | 'lost' | 'none'
  /** Of the agents of all instances. */
  readonly reports: Live<FleetStatus>
  /** The bar of its last 24 hours. */
  readonly history: ComponentChildren
}

/** A row that expands to an instance's origin, checks and actions. */
export function InstanceDetails({
  instance,
  isOpen,
  isLinked,
  onToggle,
  onClick,
  agent,
  reports,
  history,
}: InstanceProps) {
  const { Node, Service, Checks: checks } = instance
  const reason = checks.find(check => stateOf(check) === 'maintenance')?.Notes
  const row = useRef<HTMLDetailsElement>(null)
  useEffect(() => {
    if (isLinked) row.current?.scrollIntoView()
  }, [isLinked, visit.value])
  return (
    <details ref={row} class="instance" open={isOpen} onClickCapture={onClick}>
      <summary
        data-row
        onClick={event => {
          event.preventDefault()
          onToggle()
        }}
      >
        <StatusMark status={worst(checks)} />
        <strong>{Service.ID}</strong>
        <code>{endpointOf(instance)}</code>
        <span>{words.onNode(Node.Node)}</span>
        {reason !== undefined && <span class="faint">{reason}</span>}
        <ProblemCount reports={reports} node={Node.Node} />
        {history}
      </summary>
      {isOpen && <Contents instance={instance} agent={agent} reports={reports} />}
    </details>
  )
}

function Contents({
  instance: { Node, Service, Checks: checks },
  agent,
  reports,
}: Pick<InstanceProps, 'instance' | 'agent' | 'reports'>) {
  const isRemoteDatacenter = datacenter.value !== ''
  const agentService = useData<AgentServiceJson>(
    agent === 'reachable' && !isRemoteDatacenter ? servicePath(Service.ID, Node.Node) : undefined,
    JSON.stringify(Service),
    agentRefreshMs,
  )
  // The actions outlast a failure of the agent, so that an open dialog can report it.
  const lastKnown = useRef<AgentServiceJson | undefined>(undefined)
  if (agentService.state === 'ready') lastKnown.current = agentService.data
  const selectedCheck = queryParam('check')
  return (
    <>
      {agentService.state === 'ready' && <InstanceOverrides service={agentService.data} node={Node.Node} />}
      <dl class="facts">
        {!isRemoteDatacenter && <dt>{words.declaredBy}</dt>}
        {!isRemoteDatacenter && (
          <dd>
            {agent === 'none' && <ExternalOrigin node={Node.Node} />}
            {agent === 'lost' && words.byLost}
            {agentService.state === 'refused' && texts.agentReport.unavailable(agentService.message)}
            {agentService.state === 'ready' && <Origin service={agentService.data} node={Node.Node} />}
          </dd>
        )}
        <dt>{words.node}</dt>
        <dd>
          <a href={linkTo(['nodes', Node.Node])}>{Node.Node}</a>
        </dd>
        {hasAgent(Node, checks) && <AgentReport reports={reports} node={Node.Node} />}
        <Options service={Service} />
        {Object.entries(Service.Meta ?? {}).map(([name, value]) => (
          <>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </>
        ))}
      </dl>
      {checks.every(({ ServiceID }) => ServiceID === '') && <p class="faint">{words.noChecks}</p>}
      <Checks
        checks={checks}
        highlightedId={selectedCheck.startsWith(`${Node.Node}/`) ? selectedCheck.slice(Node.Node.length + 1) : ''}
      />
      {agentService.state === 'ready' && <AdvisoryChecks node={Node.Node} serviceId={Service.ID} />}
      {agentService.state === 'ready' && <TagChecks service={agentService.data} />}
      {lastKnown.current && <Actions service={lastKnown.current} node={Node.Node} checks={checks} />}
    </>
  )
}

const servicePath = (id: string, node: string): string =>
  withQuery(`/v1/agent/service/${encodeURIComponent(id)}`, { node })

function InstanceOverrides({ service, node }: { readonly service: AgentServiceJson; readonly node: string }) {
  const live = useData<readonly OverrideJson[]>(withQuery('/v1/agent/overrides', { node }), service)
  const all = live.state === 'ready' ? live.data : []
  return <Overrides overrides={all.filter(one => one.ServiceID === service.ID && !removesService(one))} />
}

/** Not a link: the file is on a server, which may not be this agent. */
function ExternalOrigin({ node }: { readonly node: string }) {
  const details = useData<NodeDetailsJson>(`/v1/internal/ui/node/${encodeURIComponent(node)}`, '', agentRefreshMs)
  if (details.state !== 'ready') return null
  const { DeclaredAt } = details.data
  return DeclaredAt === undefined ? <>{words.byCatalog}</> : <code>{DeclaredAt}</code>
}

function Options({ service: { Tags, Ports, Priority, Locality } }: { readonly service: ServiceJson }) {
  const tags = Tags ?? []
  return (
    <>
      {tags.length > 0 && <dt>{words.tags}</dt>}
      {tags.length > 0 && (
        <dd>
          {tags.map(tag => (
            <span key={tag} class="tag">
              {tag}
            </span>
          ))}
        </dd>
      )}
      {Ports !== undefined && <dt>{words.ports}</dt>}
      {Ports !== undefined && (
        <dd>
          {Ports.map(({ Name, Port, Default }) => (
            <span key={Name} class="tag">
              {Name} {Port} {Default && words.defaultPort}
            </span>
          ))}
        </dd>
      )}
      {Priority !== undefined && <dt>{words.priority}</dt>}
      {Priority !== undefined && <dd>{Priority}</dd>}
      {Locality !== undefined && <dt>{words.locality}</dt>}
      {Locality !== undefined && (
        <dd>
          {Locality.Region} {Locality.Zone}
        </dd>
      )}
    </>
  )
}
const isContainer = (origin: string): boolean => origin.startsWith('docker:')

function Origin({ service, node }: { readonly service: AgentServiceJson; readonly node: string }) {
  const { Origin: origin, OriginAccessor: accessor } = service
  const self = useLive<AgentSelfJson>('/v1/agent/self')
  if (origin === 'api') return <>{accessor === undefined ? words.byApi : words.byApiToken(accessor)}</>
  // Only the agent that reads a file can display it.
  if (self.state === 'ready' && self.data.Config.NodeName === node && !isContainer(origin))
    return <OriginLink origin={origin} />
  return (
    <>
      <code>{origin}</code> {words.onNode(node)}
    </>
  )
}

/** The API cannot deregister conditionally, so the definition and its origin are compared immediately before. */
const confirmDeregistration = ({ ID, Origin: origin, ContentHash }: AgentServiceJson, node: string): Confirmation => ({
  title: words.deregisterConfirm(ID, node),
  detail: <p>{words.deregisterDetail}</p>,
  work: async () => {
    const now = await read<AgentServiceJson>(servicePath(ID, node))
    if (now.Origin !== origin || now.ContentHash !== ContentHash)
      throw new ApiError(words.changedSince, 409, texts.draft.reviewHint)
    await request('PUT', withQuery(`/v1/agent/service/deregister/${encodeURIComponent(ID)}`, { node }))
  },
})

/** Offers only actions that persist: a service declared in a file would return on the next reload. */
function Actions({
  service,
  node,
  checks,
}: {
  readonly service: AgentServiceJson
  readonly node: string
  readonly checks: readonly CheckJson[]
}) {
  const id = encodeURIComponent(service.ID)
  const isMaintained = checks.some(({ CheckID }) => CheckID === `_service_maintenance:${service.ID}`)
  const maintenance = withQuery(`/v1/agent/service/maintenance/${id}`, { node })
  return (
    <div class="buttons">
      <MaintenanceButton path={maintenance} isEnabled={isMaintained} labels={words} />
      {service.Origin === 'api' ? (
        <ConfirmedAction label={words.deregister} prepare={() => confirmDeregistration(service, node)} />
      ) : (
        <span class="faint">{isContainer(service.Origin) ? words.containerHint : words.fileHint}</span>
      )}
    </div>
  )
}
