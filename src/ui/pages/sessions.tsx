import { request, withQuery } from '../api.js'
import { queryParam, datacenter, linkTo } from '../route.js'
import { useLive } from '../live/live.js'
import { Action } from '../components/action.js'
import { LoadedList } from '../components/loaded-data.js'
import { matches, Search } from '../components/search.js'
import { Table } from '../components/table.js'
import { texts } from '../texts.js'

const { sessions: words } = texts

interface Session {
  readonly ID: string
  readonly Name: string
  readonly Node: string
  readonly TTL: string
  readonly Behavior: string
  /** The keys that it has locked. */
  readonly Keys: readonly string[]
}

/** Lists sessions and the locks that they hold. */
export function Sessions() {
  const live = useLive<readonly Session[]>(withQuery('/v1/internal/ui/sessions', { dc: datacenter.value }))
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

function SessionTable({ sessions }: { readonly sessions: readonly Session[] }) {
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
            <Action
              label={words.end}
              confirmation={{ title: words.endConfirm(Name === '' ? ID : Name), detail: words.endDetail }}
              work={() => request('PUT', withQuery(`/v1/session/destroy/${ID}`, { dc: datacenter.value }))}
            />
          </td>
        </tr>
      ))}
    </Table>
  )
}
