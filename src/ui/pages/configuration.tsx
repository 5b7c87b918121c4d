import type {
  ReloadSummaryJson,
  PlanJson,
  DiagnosticJson,
  RestartJson,
  AgentConfigJson,
  SettingJson,
} from '../../model/api/config.js'
import { setQueryParam, queryParam } from '../route.js'
import { LoadedData, Empty } from '../components/loaded-data.js'
import { OriginLink } from '../components/origin.js'
import { matches, Search } from '../components/search.js'
import { Table } from '../components/table.js'
import { Ago } from '../components/time.js'
import { useData } from '../components/use-data.js'
import { texts } from '../texts.js'

const { files: words } = texts

export function Reloads({ reloads }: { readonly reloads: readonly ReloadSummaryJson[] }) {
  return (
    <Table
      label={words.reloads}
      columns={[words.when, words.cause, words.outcome, words.change, words.found, words.took]}
    >
      {reloads.map(({ At, Cause, Outcome, Took, ...reload }) => (
        <tr key={reload.Number}>
          <td>
            <Ago at={At} />
          </td>
          <td>{words.causes[Cause]}</td>
          <td class={Outcome === 'applied' ? 'passing' : 'critical'}>{words.outcomes[Outcome]}</td>
          <td>{Cause === 'start' ? '' : words.changes(reload.Added, reload.Changed, reload.Removed)}</td>
          <td>{words.findings(reload.Errors, reload.Warnings)}</td>
          <td>{Math.round(Took)} ms</td>
        </tr>
      ))}
    </Table>
  )
}

/** A file that is not watched can change without a reload. */
const planRefreshMs = 5000

/** Shows what a reload would change. Usually empty when files are watched. */
export function Plan({ version }: { readonly version: number | undefined }) {
  const plan = useData<PlanJson>('/v1/agent/plan', version, planRefreshMs)
  return (
    <LoadedData of={plan}>
      {plan => (
        <>
          <Diagnostics diagnostics={plan.Diagnostics} />
          {plan.Changes.length + plan.Settings.length === 0 ? (
            <Empty title={words.planNothing}>
              {plan.Diagnostics.length + plan.NeedsRestart.length === 0 && <p>{words.planMatches}</p>}
            </Empty>
          ) : (
            <section aria-labelledby="plan">
              <h2 id="plan">{words.planTitle}</h2>
              <ul class="plain">
                {plan.Changes.map(({ Op, Kind, ID, Origin }) => (
                  <li key={`${Kind}/${ID}`}>
                    {words.operations[Op]} {Kind} <strong>{ID}</strong> <OriginLink origin={Origin} />
                  </li>
                ))}
                {plan.Settings.map(key => (
                  <li key={key}>
                    {words.operations.change} <code>{key}</code>
                  </li>
                ))}
              </ul>
            </section>
          )}
          <Restarts waiting={plan.NeedsRestart} />
        </>
      )}
    </LoadedData>
  )
}

const maxDiagnostics = 20

/** The errors and warnings that a reload would report, errors first. */
function Diagnostics({ diagnostics }: { readonly diagnostics: readonly DiagnosticJson[] }) {
  if (diagnostics.length === 0) return null
  const errors = diagnostics.filter(({ Severity }) => Severity === 'error')
  const sorted = [...errors, ...diagnostics.filter(({ Severity }) => Severity !== 'error')]
  return (
    <div class={errors.length > 0 ? 'notice refused' : 'notice'}>
      <strong>{errors.length > 0 ? words.planInvalid : words.planWarnings}</strong>
      {sorted.slice(0, maxDiagnostics).map(({ File, Line, Message }, at) => (
        <p key={at}>
          {File !== undefined && <OriginLink origin={Line === undefined ? File : `${File}:${Line}`} />} {Message}
        </p>
      ))}
      {sorted.length > maxDiagnostics && <p>{words.moreDiagnostics(sorted.length - maxDiagnostics)}</p>}
    </div>
  )
}

/** Settings whose new values require a restart. */
function Restarts({ waiting }: { readonly waiting: readonly RestartJson[] }) {
  if (waiting.length === 0) return null
  return (
    <section aria-labelledby="restart">
      <h2 id="restart">{words.restart}</h2>
      <Table label={words.restart} columns={[words.key, words.running, words.written, words.origin]}>
        {waiting.map(({ Key, Running, Written, Origin }) => (
          <tr key={Key}>
            {[Key, JSON.stringify(Running), JSON.stringify(Written)].map((text, at) => (
              <td key={at}>
                <code>{text}</code>
              </td>
            ))}
            <td>{Origin === '' ? words.originNone : <OriginLink origin={Origin} />}</td>
          </tr>
        ))}
      </Table>
    </section>
  )
}

export function Settings({ config }: { readonly config: AgentConfigJson }) {
  const settings = useData<readonly SettingJson[]>('/v1/agent/config/settings', config.Reloads[0]?.Number)
  const search = queryParam('q')
  const onlySet = queryParam('set') !== ''
  return (
    <>
      <Restarts waiting={config.LastReload.NeedsRestart} />
      <div class="filters">
        <Search label={words.searchSettings} />
        <label class="check-box">
          <input
            type="checkbox"
            checked={onlySet}
            onChange={event => {
              setQueryParam('set', event.currentTarget.checked ? '1' : '')
            }}
          />
          {words.onlySet}
        </label>
      </div>
      <LoadedData of={settings}>
        {all => (
          <Table label={words.tabs.settings} columns={[words.key, words.value, words.origin]} stacks>
            {all
              .filter(({ Key, Origin }) => matches(search, Key) && (!onlySet || Origin !== ''))
              .map(({ Key, Value, Origin }) => (
                <tr key={Key}>
                  <td>
                    <code>{Key}</code>
                  </td>
                  <td>
                    <code>{JSON.stringify(Value)}</code>
                  </td>
                  <td>
                    {Origin === '' ? <span class="faint">{words.originNone}</span> : <OriginLink origin={Origin} />}
                  </td>
                </tr>
              ))}
          </Table>
        )}
      </LoadedData>
    </>
  )
}
