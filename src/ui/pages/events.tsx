import { useState } from 'preact/hooks'
import type { EventJson } from '../../model/api/data.js'
import { request } from '../api.js'
import { Form, TextInput } from '../components/form.js'
import { useLive } from '../live/live.js'
import { useAction } from '../components/action.js'
import { LoadedList } from '../components/loaded-data.js'
import { Table } from '../components/table.js'
import { texts } from '../texts.js'

const { events: words } = texts

/** User events that this agent received, newest first. */
export function Events() {
  const live = useLive<readonly EventJson[]>('/v1/event/list')
  return (
    <>
      <h1>{words.title}</h1>
      <Fire />
      <LoadedList of={live} emptyTitle={words.none} emptyDetail={words.noneDetail}>
        {events => (
          <Table label={words.title} columns={[words.name, words.payload, words.filters]}>
            {events.toReversed().map(({ ID, Name, Payload, ...filters }) => (
              <tr key={ID}>
                <td>{Name}</td>
                <td>
                  <code>{decoded(Payload)}</code>
                </td>
                <td>
                  {[filters.NodeFilter, filters.ServiceFilter, filters.TagFilter].filter(Boolean).join(', ')
                    || words.allAgents}
                </td>
              </tr>
            ))}
          </Table>
        )}
      </LoadedList>
    </>
  )
}

const decoded = (payload: string | null): string =>
  new TextDecoder().decode(Uint8Array.from(atob(payload ?? ''), letter => letter.charCodeAt(0)))

function Fire() {
  const { isBusy, failure, run } = useAction()
  const [name, setName] = useState('')
  const [payload, setPayload] = useState('')
  const fire = async (): Promise<void> => {
    await request('PUT', `/v1/event/fire/${encodeURIComponent(name)}`, payload)
    // Text that was typed in the meantime stays.
    setName(now => (now === name ? '' : now))
    setPayload(now => (now === payload ? '' : now))
  }
  return (
    <Form class="filters" onSubmit={() => run(fire)}>
      <TextInput aria-label={words.newName} placeholder={words.newName} value={name} onInput={setName} />
      <TextInput aria-label={words.newPayload} placeholder={words.newPayload} value={payload} onInput={setPayload} />
      <button disabled={isBusy || name === ''}>{words.fire}</button>
      {failure}
    </Form>
  )
}
