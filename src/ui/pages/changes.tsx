import { withQuery } from '../api.js'
import { Table } from '../components/table.js'
import { Ago } from '../components/time.js'
import { useData } from '../components/use-data.js'
import type { Live } from '../live/live.js'
import { datacenter } from '../route.js'
import { texts } from '../texts.js'

interface ChangesJson {
  readonly Changes: readonly Readonly<Record<'Time' | 'Subject' | 'Action' | 'Message', string>>[]
  readonly Truncated: boolean
  readonly Unresponsive: readonly string[]
}

const { changes: words } = texts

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
  const path = withQuery('/v1/changes', { [kind]: name, since: '24h', limit: '20', dc: datacenter.value })
  const version = subject.state === 'ready' ? subject.index : subject.state
  const response = useData<ChangesJson>(subject.state === 'loading' ? undefined : path, version)
  if (response.state === 'loading') return null
  return (
    <section aria-labelledby="changes">
      <h2 id="changes">{words.title}</h2>
      {response.state === 'ready' ? <ChangeTable {...response.data} /> : <p class="faint">{words.unavailable}</p>}
    </section>
  )
}

function ChangeTable({ Changes: changes, Truncated, Unresponsive }: ChangesJson) {
  return (
    <>
      {Unresponsive.length > 0 && <p class="notice">{words.unresponsive(Unresponsive.join(', '))}</p>}
      {changes.length === 0 ? (
        <p class="faint">{words.none}</p>
      ) : (
        <Table label={words.table} columns={words.columns} stacks>
          {changes.toReversed().map(({ Time, Subject, Action, Message }, at) => (
            <tr key={at}>
              <td>
                <Ago at={Time} />
              </td>
              <td>{Subject}</td>
              <td>{Action}</td>
              <td>{Message}</td>
            </tr>
          ))}
        </Table>
      )}
      {Truncated && <p class="faint">{words.more}</p>}
    </>
  )
}
