import { withQuery } from '../../api.js'
import { queryParam, datacenter, linkTo } from '../../route.js'
import { useLive } from '../../live/live.js'
import { LoadedList } from '../../components/loaded-data.js'
import { Rows } from '../../components/rows.js'
import { matches, Search } from '../../components/search.js'
import { texts } from '../../texts.js'
import { AclForm } from './form.js'
import { textIn, titleOf, type AclKind, type AclObject } from './kinds.js'

const { access: words } = texts

/** Shows the list for an object type, or the form to edit or create one. */
export function AclObjects({ kind }: { readonly kind: AclKind }) {
  const selectedId = queryParam('id')
  if (selectedId !== '' || queryParam('new') !== '') return <AclForm key={selectedId} kind={kind} id={selectedId} />
  return <AclList kind={kind} />
}

function AclList({ kind }: { readonly kind: AclKind }) {
  const live = useLive<readonly AclObject[]>(withQuery(kind.listPath, { dc: datacenter.value }))
  const textsOf = (one: AclObject): readonly string[] =>
    [...new Set([...kind.titles, kind.id].map(name => textIn(one, name)))].filter(text => text !== '')
  return (
    <>
      <div class="filters">
        <Search label={words.search} />
        <a class="button main" href={linkTo(['access', kind.tab], { new: '1' })}>
          {texts.create}
        </a>
      </div>
      <LoadedList of={live} emptyTitle={words.none}>
        {all => (
          <Rows
            items={all.filter(one => matches(queryParam('q'), ...textsOf(one)))}
            label={words.tabs[kind.tab]}
            idOf={one => textIn(one, kind.id)}
            nameOf={one => titleOf(kind, one)}
            besideNamePx={60}
          >
            {one => {
              const [title, ...more] = textsOf(one)
              return (
                <a class="row object" href={linkTo(['access', kind.tab], { id: textIn(one, kind.id) })} data-row>
                  <strong class="wraps" title={title}>
                    {title}
                  </strong>
                  <span class="faint">{more.join(' · ')}</span>
                  <code>{textIn(one, 'Origin')}</code>
                </a>
              )
            }}
          </Rows>
        )}
      </LoadedList>
    </>
  )
}
