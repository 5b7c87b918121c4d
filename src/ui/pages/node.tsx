import { withQuery } from '../api.js'
import { queryParam, datacenter, linkTo } from '../route.js'
import { useLive } from '../live/live.js'
import { LoadedData, Empty } from '../components/loaded-data.js'
import { Copyable } from '../components/copy.js'
import { StatusMark, worst } from '../components/status.js'
import { texts } from '../texts.js'
import type { CheckJson, AgentSelfJson, NodeDetailsJson } from '../types.js'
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
  const domain = self.state === 'ready' ? self.data.DebugConfig.DNSDomain.replace(/\.$/, '') : 'consul'
  const gone = (
    <Empty title={words.gone(name)}>
      <p>{words.goneDetail}</p>
    </Empty>
  )
  return (
    <>
      <h1>{name}</h1>
      <LoadedData of={live} notFound={gone}>
        {({ Node, Address, Origin, DeclaredAt, Services, Checks: checks }) => (
          <>
            <p>
              <Copyable text={Address} /> <Copyable text={`${name}.node.${domain}`} />
            </p>
            {Origin !== undefined && <p>{words.mirrored(Origin)}</p>}
            {DeclaredAt !== undefined && (
              <p>
                {texts.service.declaredBy} <code>{DeclaredAt}</code>
              </p>
            )}
            {hasAgent({ Origin }, checks) && <Agent node={Node} />}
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
            <NodeServices Services={Services} Checks={checks} />
          </>
        )}
      </LoadedData>
      <Changes kind="node" name={name} subject={live} />
    </>
  )
}

function NodeServices({ Services, Checks: checks }: Pick<NodeDetailsJson, 'Services' | 'Checks'>) {
  return (
    <section aria-labelledby="services">
      <h2 id="services">{words.runs}</h2>
      <ul class="plain">
        {Services.map(({ ID, Service, Port }) => (
          <li key={ID}>
            <a class="row on-node" href={linkTo(['services', Service])} data-row>
              <StatusMark status={worst(checks.filter(one => ['', ID].includes(one.ServiceID)))} iconOnly />
              <strong>{ID}</strong>
              <span>{ID === Service ? '' : Service}</span>
              <code>{Port}</code>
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
