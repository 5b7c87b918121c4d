import type { AgentSelfJson } from '../../model/api/agent.js'
import type { NodeDetailsJson, NodeHeadJson, CheckJson } from '../../model/api/catalog.js'
import { withQuery } from '../api.js'
import { linkToInstance } from '../instances.js'
import { queryParam, datacenter } from '../route.js'
import { useLive } from '../live/live.js'
import { LoadedData, Empty } from '../components/loaded-data.js'
import { Copyable } from '../components/copy.js'
import { StatusMark, worst } from '../components/status.js'
import { texts } from '../texts.js'
import { AgentReport, hasAgent, useReports } from './agent-report.js'
import { Changes } from './changes.js'
import { AdvisoryChecks, Checks } from './checks.js'
import { MaintenanceButton } from './maintenance.js'

const { nodes: words } = texts

export function NodePage({ name }: { readonly name: string }) {
  const live = useLive<NodeDetailsJson>(
    withQuery(`/v1/internal/ui/node/${encodeURIComponent(name)}`, { dc: datacenter.value }),
  )
  const self = useLive<AgentSelfJson>('/v1/agent/self')
  const isOwn = self.state === 'ready' && self.data.Config.NodeName === name && datacenter.value === ''
  const domain = self.state === 'ready' ? self.data.DebugConfig?.DNSDomain?.replace(/\.$/, '') : undefined
  const datacenterLabel = datacenter.value === '' ? '' : `${datacenter.value}.`
  const gone = (
    <Empty title={words.gone(name)}>
      <p>{words.goneDetail}</p>
    </Empty>
  )
  return (
    <>
      <h1>{name}</h1>
      <LoadedData of={live} notFound={gone}>
        {({ DeclaredAt, Services, Checks: checks, ...node }) => (
          <>
            <p>
              <Copyable text={node.Address} />{' '}
              {domain !== undefined && <Copyable text={`${name}.node.${datacenterLabel}${domain}`} />}
            </p>
            {node.Origin !== undefined && <p>{words.mirrored(node.Origin)}</p>}
            {DeclaredAt !== undefined && (
              <p>
                {texts.service.declaredBy} <code>{DeclaredAt}</code>
              </p>
            )}
            {hasAgent(node, checks) && <Agent node={node.Node} />}
            <section aria-labelledby="checks">
              <h2 id="checks">{words.checks}</h2>
              <div class="card">
                <Checks
                  checks={checks.filter(({ ServiceID }) => ServiceID === '')}
                  highlightedId={queryParam('check')}
                />
                {datacenter.value === '' && hasLiveAgent(checks) && <AdvisoryChecks node={name} />}
              </div>
              {isOwn && <Maintenance checks={checks} />}
            </section>
            <NodeServices node={node} Services={Services} Checks={checks} />
          </>
        )}
      </LoadedData>
      <Changes kind="node" name={name} subject={live} />
    </>
  )
}

function NodeServices({
  node,
  Services,
  Checks: checks,
}: Pick<NodeDetailsJson, 'Services' | 'Checks'> & { readonly node: NodeHeadJson }) {
  return (
    <section aria-labelledby="services">
      <h2 id="services">{words.runs}</h2>
      <ul class="plain">
        {Services.map(service => (
          <li key={service.ID}>
            <a class="row on-node" href={linkToInstance({ Node: node, Service: service })} data-row>
              <StatusMark status={worst(checks.filter(one => ['', service.ID].includes(one.ServiceID)))} iconOnly />
              <strong class="wraps">{service.ID}</strong>
              <span>{service.ID === service.Service ? '' : service.Service}</span>
              <code>{service.Port}</code>
            </a>
          </li>
        ))}
      </ul>
    </section>
  )
}

function Agent({ node }: { readonly node: string }) {
  const reports = useReports({ node })
  return (
    <section aria-labelledby="agent">
      <h2 id="agent">{texts.agentReport.title}</h2>
      <dl class="facts">
        <AgentReport reports={reports} node={node} />
      </dl>
    </section>
  )
}

const hasLiveAgent = (checks: readonly CheckJson[]): boolean =>
  checks.some(({ CheckID, Status }) => CheckID === 'serfHealth' && Status === 'passing')

/** Applies only to this agent's node; other nodes are put into maintenance through their own agents. */
function Maintenance({ checks }: { readonly checks: readonly CheckJson[] }) {
  const isMaintained = checks.some(({ CheckID }) => CheckID === '_node_maintenance')
  return (
    <div class="buttons">
      <MaintenanceButton path="/v1/agent/maintenance" isEnabled={isMaintained} labels={words} />
    </div>
  )
}
