import { useEffect, useRef } from 'preact/hooks'
import type { ChangeLogJson } from '../../model/api/changes.js'
import { withQuery } from '../api.js'
import { Table } from '../components/table.js'
import { localTimestamp } from '../components/time.js'
import { useData } from '../components/use-data.js'
import { useThrottled } from '../components/use-throttled.js'
import type { Live } from '../live/live.js'
import { datacenter, linkTo, queryParam, setQueryParam } from '../route.js'
import { texts } from '../texts.js'
import { LoadedData } from '../components/loaded-data.js'

const { changes: words } = texts

const refreshMs = 5000

/**
 * Searches the change log. The changes of a service include the deployments to its machines. A search can read the
 * whole log, so it is repeated only when there is a new change.
 * @param version triggers an earlier check for new changes
 */
function useChanges(
  selection: Readonly<Record<string, string>>,
  limit: number,
  version?: unknown,
): Live<ChangeLogJson> {
  const query = { ...selection, deployments: selection.service ? 'true' : '', dc: datacenter.value }
  const newest = useData<ChangeLogJson>(
    withQuery('/v1/changes', { ...query, since: '1m', until: '', limit: '1' }),
    version,
    refreshMs,
  )
  return useData<ChangeLogJson>(
    newest.state === 'loading' ? undefined : withQuery('/v1/changes', { ...query, limit: String(limit) }),
    newest.state === 'ready' ? [newest.data.Changes[0]?.Time, ...newest.data.Unresponsive].join() : newest.state,
  )
}

/** The last day's changes of a service or a node, newest first. They are loaded again when `subject` changes. */
export function Changes({
  kind,
  name,
  subject,
}: {
  readonly kind: 'service' | 'node'
  readonly name: string
  readonly subject: Live<unknown>
}) {
  const response = useChanges({ [kind]: name, since: '24h' }, 20, useThrottled(subject))
  if (response.state === 'loading') return null
  return (
    <section aria-labelledby="changes">
      <h2 id="changes">{words.title}</h2>
      {response.state === 'ready' ? (
        <ChangeTable {...response.data} none={words.none} />
      ) : (
        <p class="faint">{words.unavailable}</p>
      )}
      <p>
        <a href={linkTo(['changes'], { [kind]: name })}>{words.more}</a>
      </p>
    </section>
  )
}

/** The changes of the datacenter, newest first. */
export function ChangesPage() {
  const response = useChanges(Object.fromEntries(Object.keys(words.filters).map(name => [name, queryParam(name)])), 200)
  return (
    <>
      <h1>{texts.menu.changes}</h1>
      <div class="filters">
        {Object.entries(words.filters).map(([name, label]) => (
          <Filter key={name} name={name} label={label} />
        ))}
      </div>
      <p class="sum">{words.zone(new Intl.DateTimeFormat().resolvedOptions().timeZone)}</p>
      <LoadedData of={response}>
        {data => (
          <>
            <ChangeTable {...data} none={words.noMatch} />
            {data.Truncated && <p class="faint">{words.truncated}</p>}
          </>
        )}
      </LoadedData>
    </>
  )
}

/** The URL has times in UTC, so that a shared link means the same in every zone. */
function Filter({ name, label }: { readonly name: string; readonly label: string }) {
  const isTime = name === 'since' || name === 'until'
  const value = queryParam(name)
  const input = useRef<HTMLInputElement>(null)
  // Setting the value on every render would discard what the user is typing.
  useEffect(() => {
    const time = new Date(value)
    if (input.current === null || input.current === document.activeElement) return
    input.current.value = isTime && !Number.isNaN(time.getTime()) ? localTimestamp(time) : value
  }, [value])
  return (
    <label class="field">
      {label}
      <input
        ref={input}
        {...(isTime ? { type: 'datetime-local', max: '9999-12-31T23:59' } : { type: 'text' })}
        autocomplete="off"
        onChange={({ currentTarget: { value: typed } }) => {
          setQueryParam(name, isTime && typed !== '' ? new Date(typed).toISOString() : typed.trim())
        }}
      />
    </label>
  )
}

function ChangeTable({ Changes: changes, Unresponsive, none }: ChangeLogJson & { readonly none: string }) {
  return (
    <>
      {Unresponsive.length > 0 && <p class="notice">{words.unresponsive(Unresponsive.join(', '))}</p>}
      {changes.length === 0 ? (
        Unresponsive.length === 0 && <p class="faint">{none}</p>
      ) : (
        <Table label={words.table} columns={words.columns} stacks>
          {changes.toReversed().map(({ Time, Subject, Action, Message }, at) => (
            <tr key={at}>
              <td>
                <time dateTime={Time} title={Time}>
                  {localTimestamp(new Date(Time)).replace('T', ' ')}
                </time>
              </td>
              <td>{Subject}</td>
              <td>{Action}</td>
              <td>{Message}</td>
            </tr>
          ))}
        </Table>
      )}
    </>
  )
}
