import type { SessionDetailsJson } from '../../model/api/data.js'
import { ApiError, read, request, withQuery } from '../api.js'
import { queryParam, datacenter, linkTo } from '../route.js'
import { useLive } from '../live/live.js'
import { ConfirmedAction, type Confirmation } from '../components/action.js'
import { LoadedList } from '../components/loaded-data.js'
import { matches, Search } from '../components/search.js'
import { Table } from '../components/table.js'
import { texts } from '../texts.js'

const { sessions: words } = texts

const listPath = (dc: string): string => withQuery('/v1/internal/ui/sessions', { dc })

/** Lists sessions and the locks that they hold. */
export function Sessions() {
  const live = useLive<readonly SessionDetailsJson[]>(listPath(datacenter.value))
  return (
    <>
      <h1>{words.title}</h1>
      <LoadedList of={live} emptyTitle={words.none} emptyDetail={words.noneDetail}>
        {all => (
          <>
            <div class="filters">
              <Search label={texts.access.search} />
            </div>
            <SessionTable
              sessions={all.filter(one => matches(queryParam('q'), one.ID, one.Name, one.Node, ...one.Keys))}
            />
          </>
        )}
      </LoadedList>
    </>
  )
}

/** The API cannot end a session conditionally, so its keys are compared immediately before. */
const confirmEnd = (
  { ID, Name, Behavior, Keys }: Pick<SessionDetailsJson, 'ID' | 'Name' | 'Behavior' | 'Keys'>,
  dc: string,
): Confirmation => ({
  title: words.endConfirm(Name === '' ? ID : Name),
  detail: (
    <>
      <p>{Keys.length === 0 ? words.endNoKeys : Behavior === 'delete' ? words.endDeletes : words.endReleases}</p>
      {Keys.length > 0 && <pre tabIndex={0}>{Keys.join('\n')}</pre>}
    </>
  ),
  work: async () => {
    const now = (await read<readonly SessionDetailsJson[]>(listPath(dc))).find(session => session.ID === ID)
    if (now?.Keys.some(key => !Keys.includes(key))) throw new ApiError(words.hasMoreKeys, 409, texts.draft.reviewHint)
    await request('PUT', withQuery(`/v1/session/destroy/${ID}`, { dc }))
  },
})

function SessionTable({ sessions }: { readonly sessions: readonly SessionDetailsJson[] }) {
  return (
    <Table
      label={words.title}
      columns={[words.session, words.node, words.holds, words.ttl, words.behavior]}
      moreHeads={
        <th>
          <span class="unseen">{words.end}</span>
        </th>
      }
      stacks
    >
      {sessions.map(({ ID, Name, Node, TTL, Behavior, Keys }) => (
        <tr key={ID}>
          <td>
            {Name !== '' && <strong>{Name} </strong>}
            <code>{ID}</code>
          </td>
          <td>
            <a href={linkTo(['nodes', Node])}>{Node}</a>
          </td>
          <td>
            {Keys.length === 0 && <span class="faint">{words.holdsNothing}</span>}
            {Keys.map(key => (
              <a key={key} class="held" href={linkTo(['kv'], { key })}>
                {key}
              </a>
            ))}
          </td>
          <td>{TTL}</td>
          <td>{words.behaviors[Behavior] ?? Behavior}</td>
          <td>
            <ConfirmedAction
              label={words.end}
              prepare={() => confirmEnd({ ID, Name, Behavior, Keys }, datacenter.value)}
            />
          </td>
        </tr>
      ))}
    </Table>
  )
}
