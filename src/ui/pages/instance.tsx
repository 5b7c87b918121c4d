import type { ComponentChildren } from 'preact'
import { request, withQuery } from '../api.js'
import { queryParam, datacenter, linkTo } from '../route.js'
import { useLive, type Live } from '../live/live.js'
import { Action } from '../components/action.js'
import { OriginLink } from '../components/origin.js'
import { stateOf, StatusMark, worst } from '../components/status.js'
import { useData } from '../components/use-data.js'
import { texts } from '../texts.js'
import type {
  CheckJson,
  InstanceJson,
  AgentService,
  AgentSelfJson,
  FleetJson,
  NodeDetailsJson,
  Service,
} from '../types.js'
import { AgentReport, hasAgent, ProblemCount } from './agent-report.js'
import { AdvisoryChecks, Checks, TagChecks } from './checks.js'
import { Overrides, removesService } from './overrides.js'
import { useState } from 'preact/hooks'
import { MaintenanceButton } from './maintenance.js'

const { service: words } = texts

interface InstanceProps {
  readonly instance: InstanceJson
  readonly isOpen: boolean
  /** The state of its node's agent, which is the source of the details: reachable, failed or absent. */
  readonly agent: 'reachable' | 'lost' | 'none'
  /** Of the agents of all instances. */
  readonly reports: Live<FleetJson>
  /** The bar of its last 24 hours. */
  readonly history: ComponentChildren
}

/** A row that expands to an instance's origin, checks and actions. */
export function InstanceDetails({
  instance: { Node, Service, Checks: checks },
  isOpen,
  agent,
  reports,
  history,
}: InstanceProps) {
  const [open, setOpen] = useState(isOpen)
  const address = Service.Address === '' ? Node.Address : Service.Address
  const reason = checks.find(check => stateOf(check) === 'maintenance')?.Notes
  return (
    <details
      class="instance"
      open={open}
      onToggle={event => {
        setOpen(event.currentTarget.open)
      }}
    >
      <summary data-row>
        <StatusMark status={worst(checks)} />
        <strong>{Service.ID}</strong>
        <code>
          {address}:{Service.Port}
        </code>
        <span>{words.onNode(Node.Node)}</span>
        {reason !== undefined && <span class="faint">{reason}</span>}
        <ProblemCount reports={reports} node={Node.Node} />
        {history}
      </summary>
      {open && <Contents instance={{ Node, Service, Checks: checks }} agent={agent} reports={reports} />}
    </details>
  )
}

function Contents({
  instance: { Node, Service, Checks: checks },
  agent,
  reports,
}: Pick<InstanceProps, 'instance' | 'agent' | 'reports'>) {
  const path = `/v1/agent/service/${encodeURIComponent(Service.ID)}`
  const isRemoteDatacenter = datacenter.value !== ''
  const agentService = useData<AgentService>(
    agent === 'reachable' && !isRemoteDatacenter ? withQuery(path, { node: Node.Node }) : undefined,
    JSON.stringify(Service),
  )
  const selectedCheck = queryParam('check')
  return (
    <>
      {agentService.state === 'ready' && (
        <Overrides node={Node.Node} isShown={one => one.ServiceID === Service.ID && !removesService(one)} />
      )}
      <dl class="facts">
        {!isRemoteDatacenter && <dt>{words.declaredBy}</dt>}
        {!isRemoteDatacenter && (
          <dd>
            {agent === 'none' && <ExternalOrigin node={Node.Node} />}
            {agent === 'lost' && words.byLost}
            {agentService.state === 'ready' && <Origin service={agentService.data} node={Node.Node} />}
          </dd>
        )}
        <dt>{words.node}</dt>
        <dd>
          <a href={linkTo(['nodes', Node.Node])}>{Node.Node}</a>
        </dd>
        {hasAgent(Node, checks) && <AgentReport reports={reports} node={Node.Node} />}
        {(Service.Tags ?? []).length > 0 && <dt>{words.tags}</dt>}
        {(Service.Tags ?? []).length > 0 && (
          <dd>
            {Service.Tags?.map(tag => (
              <span key={tag} class="tag">
                {tag}
              </span>
            ))}
          </dd>
        )}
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
      {agentService.state === 'ready' && <Actions service={agentService.data} node={Node.Node} checks={checks} />}
    </>
  )
}

/** Not a link: the file is on a server, which may not be this agent. */
function ExternalOrigin({ node }: { readonly node: string }) {
  const details = useData<NodeDetailsJson>(`/v1/internal/ui/node/${encodeURIComponent(node)}`, node)
  if (details.state !== 'ready') return null
  const { DeclaredAt } = details.data
  return DeclaredAt === undefined ? <>{words.byCatalog}</> : <code>{DeclaredAt}</code>
}

function Options({ service: { Ports, Priority, Locality } }: { readonly service: Service }) {
  return (
    <>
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

function Origin({ service, node }: { readonly service: AgentService; readonly node: string }) {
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

/** Offers only actions that persist: a service declared in a file would return on the next reload. */
function Actions({
  service,
  node,
  checks,
}: {
  readonly service: AgentService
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
        <Action
          label={words.deregister}
          confirmation={{ title: words.deregisterConfirm(service.ID), detail: words.deregisterDetail }}
          work={() => request('PUT', withQuery(`/v1/agent/service/deregister/${id}`, { node }))}
        />
      ) : (
        <span class="faint">{isContainer(service.Origin) ? words.containerHint : words.fileHint}</span>
      )}
    </div>
  )
}
