import { useState } from 'preact/hooks'
import { withQuery } from '../../api.js'
import { setQueryParam, queryParam, datacenter, linkTo, goTo } from '../../route.js'
import { useLive } from '../../live/live.js'
import { useOrigins } from '../../live/origins.js'
import { LoadedData, EmptyResult } from '../../components/loaded-data.js'
import { Rows } from '../../components/rows.js'
import { texts } from '../../texts.js'
import { pathOf } from './path.js'
import { KeyPage } from './key.js'
import { RemoveBelow } from './remove.js'
import { ValueForm } from './value.js'
import { writeKey } from './write.js'

const { kv: words } = texts

function NewKey({ prefix }: { readonly prefix: string }) {
  const [name, setName] = useState(prefix)
  const [value, setValue] = useState('')
  const [exists, setExists] = useState(false)
  return (
    <>
      <label class="field">
        {words.name}
        <input
          type="text"
          spellcheck={false}
          autocomplete="off"
          value={name}
          onInput={event => {
            setExists(false)
            setName(event.currentTarget.value)
          }}
        />
      </label>
      {exists && (
        <div class="notice" role="alert">
          <strong>{words.exists}</strong>
          <p>
            {words.existsDetail} <a href={linkTo(['kv'], { key: name })}>{name}</a>
          </p>
        </div>
      )}
      <ValueForm
        value={value}
        isChanged={name !== '' && !name.endsWith('/')}
        onInput={setValue}
        onSave={async text => {
          if (await writeKey(name, text, 0)) goTo(['kv'], { key: name })
          else setExists(true)
        }}
      />
    </>
  )
}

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
        <NewKey prefix={prefix} />
      ) : (
        <Folder prefix={prefix} />
      )}
    </>
  )
}

const folderOf = (key: string): string => key.slice(0, key.replace(/\/$/, '').lastIndexOf('/') + 1)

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
      {entry !== '' && <span aria-current="page">{entry.slice(prefix.length)}</span>}
    </nav>
  )
}

function Folder({ prefix }: { readonly prefix: string }) {
  const keys = useLive<readonly string[]>(
    withQuery(`/v1/kv/${pathOf(prefix)}?keys`, { separator: '/', dc: datacenter.value }),
  )
  const origins = useOrigins('key', { prefix, separator: '/' })
  const names = keys.state === 'ready' ? keys.data.filter(name => name !== prefix) : []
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
        <input
          type="search"
          class="search"
          aria-label={words.search}
          placeholder={words.search}
          autocomplete="off"
          spellcheck={false}
          value={prefix}
          onInput={event => {
            setQueryParam('at', event.currentTarget.value)
          }}
        />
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
            <Rows items={names} label={words.title} idOf={name => name} heights={[38, 44]}>
              {name => <Name name={name} prefix={prefix} origin={origins?.get(name)} />}
            </Rows>
          )
        }
      </LoadedData>
    </>
  )
}

interface NameProps {
  readonly name: string
  readonly prefix: string
  readonly origin: string | undefined
}

function Name({ name, prefix, origin }: NameProps) {
  const isFolder = name.endsWith('/')
  const start = folderOf(prefix).length
  return (
    <a class="row key" href={linkTo(['kv'], isFolder ? { at: name } : { key: name })} data-row>
      <span aria-hidden="true">{isFolder ? '▸' : ''}</span>
      <span class={isFolder ? 'strong' : ''}>
        {name.slice(prefix.endsWith('/') ? prefix.length : start)}
        {isFolder && <span class="unseen"> {words.folder}</span>}
        {origin !== undefined && <span class="faint"> {words.readOnly(origin)}</span>}
      </span>
    </a>
  )
}
