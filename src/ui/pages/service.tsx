import { withQuery } from '../api.js'
import { queryParam, datacenter } from '../route.js'
import { useLive, type Live } from '../live/live.js'
import { LoadedList } from '../components/loaded-data.js'
import { Copyable } from '../components/copy.js'
import { useData } from '../components/use-data.js'
import { texts } from '../texts.js'
import type { InstanceJson, MemberJson, AgentSelfJson } from '../types.js'
import { HistoryBar, HistoryLegend } from '../history/bar.js'
import { instanceKey, useHistory } from '../history/use-history.js'
import { useReports } from './agent-report.js'
import { Changes } from './changes.js'
import { Overrides, removesService } from './overrides.js'
import { InstanceDetails } from './instance.js'

const { service: words } = texts

/** One service with its DNS names, instances and their checks. */
export function ServicePage({ name }: { readonly name: string }) {
  const live = useLive<readonly InstanceJson[]>(
    withQuery(`/v1/health/service/${encodeURIComponent(name)}`, { dc: datacenter.value }),
  )
  const members = useLive<readonly MemberJson[]>('/v1/agent/members')
  return (
    <>
      <h1>{name}</h1>
      {datacenter.value === '' && <Overrides isShown={one => one.Service === name && removesService(one)} />}
      <LoadedList of={live} emptyTitle={words.gone(name)} emptyDetail={words.goneDetail}>
        {instances => (
          <div class="with-names">
            {members.state === 'loading' ? (
              <section />
            ) : (
              <Instances key={`${datacenter.value}/${name}`} name={name} instances={instances} members={members} />
            )}
            <Names name={name} instances={instances} version={live.state === 'ready' ? live.index : ''} />
          </div>
        )}
      </LoadedList>
      <Changes kind="service" name={name} subject={live} />
    </>
  )
}

/** Number of instances that are expanded initially. */
const maxOpen = 3

function Instances({
  name,
  instances,
  members,
}: {
  readonly name: string
  readonly instances: readonly InstanceJson[]
  readonly members: Live<readonly MemberJson[]>
}) {
  const reports = useReports({ service: name })
  const history = useHistory(name, instances)
  const selectedCheck = queryParam('check')
  const isBad = ({ Checks }: InstanceJson): boolean => Checks.some(({ Status }) => Status !== 'passing')
  const sorted = instances.toSorted((a, b) => Number(isBad(b)) - Number(isBad(a)))
  const isSelected = ({ Node, Checks }: InstanceJson): boolean =>
    Checks.some(({ CheckID }) => selectedCheck === `${Node.Node}/${CheckID}`)
  return (
    <section aria-labelledby="instances">
      <h2 id="instances">{words.passing(instances.filter(one => !isBad(one)).length, instances.length)}</h2>
      <HistoryLegend notes={history.notes} />
      {sorted.map((instance, at) => (
        <InstanceDetails
          key={instanceKey(instance)}
          instance={instance}
          isOpen={selectedCheck === '' ? at < maxOpen : isSelected(instance)}
          agent={agentOf(instance, members)}
          reports={reports}
          history={<HistoryBar history={history.byInstance.get(instanceKey(instance))} />}
        />
      ))}
    </section>
  )
}

/** Maximum tags whose DNS names are shown. */
const maxTags = 4

/** Whether an instance's agent is available for queries. */
function agentOf({ Node }: InstanceJson, members: Live<readonly MemberJson[]>): 'reachable' | 'lost' | 'none' {
  if (members.state !== 'ready') return 'reachable'
  const member = members.data.find(({ Name }) => Name === Node.Node)
  return member === undefined ? 'none' : member.Status === 1 ? 'reachable' : 'lost'
}

function Names({
  name,
  instances,
  version,
}: {
  readonly name: string
  readonly instances: readonly InstanceJson[]
  readonly version: string
}) {
  const self = useLive<AgentSelfJson>('/v1/agent/self')
  const domain = self.state === 'ready' ? self.data.DebugConfig.DNSDomain.replace(/\.$/, '') : 'consul'
  const datacenterLabel = datacenter.value === '' ? '' : `${datacenter.value}.`
  const tags = [...new Set(instances.flatMap(({ Service }) => Service.Tags ?? []))].filter(tag => /^[\w-]+$/.test(tag))
  const full = `${name}.service.${datacenterLabel}${domain}`
  return (
    <section aria-labelledby="names">
      <h2 id="names">{words.names}</h2>
      <ul class="plain">
        <Name name={full} type="A" version={version} />
        <Name name={full} type="SRV" version={version} />
        {tags.slice(0, maxTags).map(tag => (
          <Name key={tag} name={`${tag}.${full}`} type="A" version={version} />
        ))}
      </ul>
      <Selection name={full} version={version} />
    </section>
  )
}

interface DnsVerdictJson {
  readonly Instances: readonly { readonly LastResort?: true; readonly Nearer?: string }[]
}

/** Explains an answer that has unhealthy instances, or only the nearby ones. */
function Selection({ name, version }: { readonly name: string; readonly version: string }) {
  const verdict = useData<DnsVerdictJson>(withQuery('/v1/agent/dns/verdict', { name }), version)
  const instances = verdict.state === 'ready' ? verdict.data.Instances : []
  if (instances.some(one => one.LastResort)) return <p class="faint">{texts.service.lastResort}</p>
  const farther = instances.flatMap(({ Nearer }) => Nearer ?? [])
  return farther[0] === undefined ? null : <p class="faint">{texts.service.nearer(farther[0], farther.length)}</p>
}

interface DnsLookupJson {
  readonly Code: string
  readonly Records: readonly { readonly Type: string; readonly Data: string }[]
}

/** Maximum records shown per answer. */
const maxRecords = 5

function Name({ name, type, version }: { readonly name: string; readonly type: string; readonly version: string }) {
  const response = useData<DnsLookupJson>(withQuery('/v1/internal/ui/dns', { name, type }), version)
  return (
    <li class="name">
      <Copyable text={name} />
      <span class="faint">{type}</span>
      {response.state === 'ready' && (
        <span class="answer">
          {response.data.Records.length === 0 ? (
            <span class="faint">{words.noRecords}</span>
          ) : (
            response.data.Records.slice(0, maxRecords).map(({ Data }) => <code key={Data}>{Data}</code>)
          )}
          {response.data.Records.length > maxRecords && `+${response.data.Records.length - maxRecords}`}
        </span>
      )}
      {response.state === 'refused' && <span class="answer faint">{response.message}</span>}
    </li>
  )
}
