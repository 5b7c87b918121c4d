import type { AgentServiceJson, StatusChangeJson } from '../../model/api/agent.js'
import type { CheckJson } from '../../model/api/catalog.js'
import { withQuery } from '../api.js'
import { datacenter } from '../route.js'
import { stateOf, StatusMark } from '../components/status.js'
import { clockText, StateAge } from '../components/time.js'
import { agentRefreshMs, useData } from '../components/use-data.js'
import { texts } from '../texts.js'

const { service: words } = texts

const order = ['critical', 'warning', 'passing']

const agentCheck = 'serfHealth'

/** Lists checks with their latest output, status age and history. */
export function Checks({
  checks,
  highlightedId,
}: {
  readonly checks: readonly CheckJson[]
  readonly highlightedId: string
}) {
  return (
    <ul class="checks">
      {checks.toSorted(bySeverity).map(check => (
        <li key={check.CheckID} class={check.CheckID === highlightedId ? 'wanted' : ''}>
          <CheckDetails check={check} />
        </li>
      ))}
    </ul>
  )
}

/** Lists the advisory checks of a service, or of the whole node. Only the node's agent has them. */
export function AdvisoryChecks({ node, serviceId }: { readonly node: string; readonly serviceId?: string }) {
  const live = useData<readonly CheckJson[]>(withQuery('/v1/agent/advisory-checks', { node }), '', agentRefreshMs)
  const all = live.state === 'ready' ? live.data : []
  const checks = all.filter(({ ServiceID }) => serviceId === undefined || ServiceID === serviceId)
  return checks.length === 0 ? null : <Checks checks={checks} highlightedId="" />
}

/** Lists a service's `tags_from_checks`. They have no status mark, because an absent tag is not a failure. */
export function TagChecks({ service: { TagsFromChecks } }: { readonly service: AgentServiceJson }) {
  if (TagsFromChecks === undefined) return null
  return (
    <ul class="checks">
      {Object.entries(TagsFromChecks).map(([tag, { Status, Output, Type, StatusSince }]) => (
        <li key={tag}>
          <div class="check">
            <strong>{words.tagCheck(tag, Status === 'passing')}</strong>
            <span class="faint">{words.tagCheckDetail(Type)}</span>
            <StateAge since={StatusSince} />
          </div>
          {Output !== '' && (
            <pre tabIndex={0} class="short">
              {Output.trimEnd()}
            </pre>
          )}
        </li>
      ))}
    </ul>
  )
}

/** Sorts failing checks first, and the agent check last within a status. */
const bySeverity = (a: CheckJson, b: CheckJson): number =>
  order.indexOf(a.Status) - order.indexOf(b.Status)
  || Number(a.CheckID === agentCheck) - Number(b.CheckID === agentCheck)

function CheckDetails({
  check: { Node, CheckID, Name, Status, Output, Type, Interval, Notes, StatusSince, Advisory },
}: {
  readonly check: CheckJson
}) {
  const isAgentCheck = CheckID === agentCheck
  return (
    <>
      <div class="check">
        <StatusMark status={stateOf({ CheckID, Status })} />
        <strong>{isAgentCheck ? words.ofNode : Name}</strong>
        <span class="faint">
          {Type} {!['', '0s'].includes(Interval) && words.every(Interval)}
        </span>
        {Advisory === true && <span class="tag">{words.advisory}</span>}
        <StateAge since={StatusSince} />
      </div>
      {Notes !== '' && <p>{Notes}</p>}
      {Output !== '' && !(isAgentCheck && Status === 'passing') && (
        <pre tabIndex={0} class={Status === 'passing' ? 'short' : ''}>
          {Output.trimEnd()}
        </pre>
      )}
      {!isAgentCheck && datacenter.value === '' && (
        <History node={Node} id={CheckID} version={`${Status}${StatusSince ?? ''}`} />
      )}
    </>
  )
}

/** Previous status changes; renders nothing if there are none. */
function History({ node, id, version }: { readonly node: string; readonly id: string; readonly version: string }) {
  const changes = useData<readonly StatusChangeJson[]>(
    withQuery(`/v1/agent/check/history/${encodeURIComponent(id)}`, { node }),
    version,
  )
  if (changes.state !== 'ready' || changes.data.length < 2) return null
  return (
    <details class="history">
      <summary>
        {words.history} ({changes.data.length})
      </summary>
      <ol>
        {changes.data.map(({ Status, Since, Output }) => (
          <li key={Since}>
            <time dateTime={Since}>{clockText(Date.parse(Since))}</time> <StatusMark status={Status} /> {Output}
          </li>
        ))}
      </ol>
    </details>
  )
}
