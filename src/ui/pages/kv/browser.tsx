import type { SessionDetailsJson } from '../../../model/api/data.js'
import { withQuery } from '../../api.js'
import { queryParam, datacenter, linkTo } from '../../route.js'
import { useLive } from '../../live/live.js'
import { useOrigins } from '../../live/origins.js'
import { LoadedData, EmptyResult } from '../../components/loaded-data.js'
import { Rows } from '../../components/rows.js'
import { Search } from '../../components/search.js'
import { texts } from '../../texts.js'
import { folderOf, pathOf } from './path.js'
import { KeyPage } from './key.js'
import { NewKey } from './new-key.js'
import { RemoveBelow } from './remove.js'

const { kv: words } = texts

/** Browses the KV store as folders separated by `/`. The `at` parameter holds the folder or key prefix. */
export function KeyValue() {
  const key = queryParam('key')
  const prefix = key === '' ? queryParam('at') : folderOf(key)
  return (
    <>
      <h1>{words.title}</h1>
      <Breadcrumbs prefix={prefix} entry={key} />
      {key !== '' ? (
        <KeyPage key={key} name={key} />
      ) : queryParam('new') !== '' ? (
        <NewKey key={prefix} prefix={prefix} />
      ) : (
        <Folder prefix={prefix} />
      )}
    </>
  )
}

function Breadcrumbs({ prefix, entry }: { readonly prefix: string; readonly entry: string }) {
  const folders = prefix.split('/').slice(0, -1)
  return (
    <nav class="trail" aria-label={words.folder}>
      <a href={linkTo(['kv'])}>{words.root}</a>
      {folders.map((name, at) => (
        <a key={at} href={linkTo(['kv'], { at: `${folders.slice(0, at + 1).join('/')}/` })}>
          {name}
        </a>
      ))}
      {entry !== '' && <span aria-current="page">{entry.slice(prefix.length) || words.folderKey}</span>}
    </nav>
  )
}

function Folder({ prefix }: { readonly prefix: string }) {
  const keys = useLive<readonly string[]>(
    withQuery(`/v1/kv/${pathOf(prefix)}?keys`, { separator: '/', dc: datacenter.value }),
  )
  const origins = useOrigins('key', { prefix, separator: '/' })
  const sessions = useLive<readonly SessionDetailsJson[]>(
    withQuery('/v1/internal/ui/sessions', { dc: datacenter.value }),
  )
  const locked = sessions.state === 'ready' ? sessions.data.flatMap(({ Keys }) => Keys) : []
  const names = keys.state === 'ready' ? keys.data : []
  const nothing =
    prefix === '' ? (
      <EmptyResult of={keys} title={words.none}>
        {words.noneDetail}
      </EmptyResult>
    ) : (
      <EmptyResult of={keys} title={words.nothingHere(prefix)} />
    )
  return (
    <>
      <div class="filters">
        <Search name="at" label={words.search} />
        <a class="button main" href={linkTo(['kv'], { at: prefix, new: '1' })}>
          {words.newKey}
        </a>
        {prefix !== '' && names.length > 0 && origins?.size === 0 && <RemoveBelow prefix={prefix} />}
      </div>
      <LoadedData of={keys} notFound={nothing}>
        {() =>
          names.length === 0 ? (
            nothing
          ) : (
            <Rows
              items={names}
              label={words.title}
              idOf={name => name}
              heights={[38, 44]}
              nameOf={name => labelOf(name, prefix)}
              besideNamePx={170}
            >
              {name => <Name name={name} prefix={prefix} origin={origins?.get(name)} locked={locked} />}
            </Rows>
          )
        }
      </LoadedData>
    </>
  )
}

/** A folder can also be a key, which is listed inside that folder. */
const labelOf = (name: string, prefix: string): string => name.slice(folderOf(prefix).length) || words.folderKey

interface NameProps {
  readonly name: string
  readonly prefix: string
  readonly origin: string | undefined
  /** All keys that a session holds. */
  readonly locked: readonly string[]
}

function Name({ name, prefix, origin, locked }: NameProps) {
  const isFolder = name.endsWith('/') && name !== prefix
  const locks = locked.filter(key => (isFolder ? key.startsWith(name) : key === name)).length
  return (
    <a class="row key" href={linkTo(['kv'], isFolder ? { at: name } : { key: name })} data-row>
      <span aria-hidden="true">{isFolder ? '▸' : ''}</span>
      <span class={isFolder ? 'wraps strong' : 'wraps'}>
        {labelOf(name, prefix)}
        {isFolder && <span class="unseen"> {words.folder}</span>}
      </span>
      <span class="faint">
        {locks > 0 && <span class="tag strong">{isFolder ? words.locks(locks) : words.locked}</span>}
        {origin !== undefined && words.readOnly(origin)}
      </span>
    </a>
  )
}
