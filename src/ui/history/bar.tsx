import { useMemo } from 'preact/hooks'
import { clockText, spanText } from '../components/time.js'
import { texts } from '../texts.js'
import type { PastState } from './timeline.js'
import type { InstanceHistory } from './use-history.js'

const { history: words } = texts

const states = Object.keys(words.states) as readonly PastState[]

/** The last 24 hours of an instance. States differ in height and pattern as well as color. */
export function HistoryBar({ history }: { readonly history: InstanceHistory | undefined }) {
  // A page can have thousands of segments, and renders again with each new output of a check.
  return useMemo(() => (history === undefined ? <span class="timeline" /> : <Bar {...history} />), [history])
}

function Bar({ window, segments, deployments }: InstanceHistory) {
  const percent = (ms: number): string => `${(100 * ms) / (window.to - window.from)}%`
  return (
    <span class="timeline" role="img" aria-label={labelOf({ segments, deployments })}>
      {segments.map(({ from, to, state }) => (
        <i
          key={from}
          class={state}
          style={{ right: percent(window.to - to), width: percent(to - from) }}
          title={words.period(words.states[state], clockText(from), clockText(to))}
        />
      ))}
      {deployments.map(({ Time, Detail = '' }, at) => (
        <i
          key={at}
          class="deployment"
          style={{ right: percent(Math.max(0, window.to - Date.parse(Time))) }}
          title={words.deployed(Detail, clockText(Date.parse(Time)))}
        />
      ))}
    </span>
  )
}

/** The total time in each state, and the number of deployments. */
function labelOf({ segments, deployments }: Omit<InstanceHistory, 'window'>): string {
  const parts = states.flatMap(state => {
    const ms = segments.filter(one => one.state === state).reduce((sum, { from, to }) => sum + to - from, 0)
    return ms === 0 ? [] : `${spanText(ms)} ${words.states[state]}`
  })
  if (deployments.length > 0) parts.push(texts.count(deployments.length, words.deployment))
  return words.label(parts.join(', '))
}

/** The legend and the time axis of the bars below it. */
export function HistoryLegend({ notes }: { readonly notes: readonly string[] }) {
  return (
    <>
      <ul class="legend" aria-label={words.legend}>
        {states.map(state => (
          <li key={state}>
            <i class={state} /> {words.states[state]}
          </li>
        ))}
        <li>
          <i class="deployment" /> {words.deployment}
        </li>
      </ul>
      {notes.map(note => (
        <p key={note} class="sum">
          {note}
        </p>
      ))}
      <div class="axis" aria-hidden="true">
        {words.axis.map(label => (
          <span key={label}>{label}</span>
        ))}
      </div>
    </>
  )
}
