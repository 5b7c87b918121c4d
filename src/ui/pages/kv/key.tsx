import { useState } from 'preact/hooks'
import { ApiError, request, withQuery } from '../../api.js'
import { datacenter, goTo, linkTo } from '../../route.js'
import { useLive, type Live } from '../../live/live.js'
import { useOrigins } from '../../live/origins.js'
import { Action } from '../../components/action.js'
import { Editor } from '../../components/editor.js'
import { languageOf } from '../../components/highlight.js'
import { LoadedData, Empty } from '../../components/loaded-data.js'
import { OriginLink } from '../../components/origin.js'
import { texts } from '../../texts.js'
import { pathOf } from './path.js'
import { ValueForm } from './value.js'
import { bytesOf, textOf, writeKey } from './write.js'

const { kv: words } = texts

interface Entry {
  readonly Value: string | null
  readonly ModifyIndex: number
  readonly Session?: string
}

interface Draft {
  readonly value: string
  /** The key's revision when editing started; 0 if the key did not exist. */
  readonly index: number
  readonly isSaved: boolean
}

export function KeyPage({ name }: { readonly name: string }) {
  const live = useLive<readonly Entry[]>(withQuery(`/v1/kv/${pathOf(name)}`, { dc: datacenter.value }))
  const origins = useOrigins('key', { id: name })
  const origin = origins?.get(name)
  const entry = live.state === 'ready' ? live.data[0] : undefined
  if (origin !== undefined && entry !== undefined) return <DeclaredKey entry={entry} origin={origin} />
  return <WritableKey name={name} live={origins === undefined ? { state: 'loading' } : live} />
}

function DeclaredKey({ entry, origin }: { readonly entry: Entry; readonly origin: string }) {
  const text = textOf(entry.Value)
  return (
    <>
      <p>
        {words.declared} <OriginLink origin={origin} />. {words.declaredDetail}
      </p>
      {text === undefined ? (
        <Empty title={words.binary(bytesOf(entry.Value))} />
      ) : (
        <Editor label={words.value} value={text} language={languageOf(text)} />
      )}
      <Facts entry={entry} />
    </>
  )
}

function WritableKey({ name, live }: { readonly name: string; readonly live: Live<readonly Entry[]> }) {
  const [storedDraft, setStoredDraft] = useState<Draft>()
  // Keep showing a draft even if the key was deleted.
  const isShown =
    live.state === 'ready' || (live.state === 'refused' && live.status === 404 && storedDraft !== undefined)
  if (!isShown) {
    return (
      <LoadedData of={live} notFound={<Empty title={words.noKey(name)} />}>
        {() => null}
      </LoadedData>
    )
  }
  const entry = live.state === 'ready' ? live.data[0] : undefined
  const text = textOf(entry?.Value ?? null)
  const index = entry?.ModifyIndex ?? 0
  const draft = storedDraft?.isSaved === true && storedDraft.index !== index ? undefined : storedDraft
  const hasConflict = draft !== undefined && draft.index !== index && draft.value !== text
  if (text === undefined && draft === undefined)
    return <Empty title={words.binary(bytesOf(entry?.Value ?? null))}>{words.binaryDetail}</Empty>
  return (
    <>
      {hasConflict && (
        <Conflict
          theirs={entry === undefined ? undefined : (text ?? words.binary(bytesOf(entry.Value)))}
          onUseTheirs={() => {
            setStoredDraft(undefined)
          }}
          onUseMine={() => {
            setStoredDraft({ ...draft, index })
          }}
        />
      )}
      <ValueForm
        value={draft?.value ?? text ?? ''}
        isSaved={draft?.isSaved === true || (storedDraft?.isSaved === true && draft === undefined)}
        isChanged={draft !== undefined && !draft.isSaved && !hasConflict && draft.value !== text}
        onInput={value => {
          setStoredDraft({ value, index: draft?.index ?? index, isSaved: false })
        }}
        onSave={async value => {
          // If the CAS write fails, the conflicting change arrives through the watch.
          const from = draft?.index ?? index
          if (await writeKey(name, value, from)) setStoredDraft({ value, index: from, isSaved: true })
        }}
      >
        {entry !== undefined && <Remove name={name} index={index} />}
      </ValueForm>
      {entry !== undefined && <Facts entry={entry} />}
    </>
  )
}

function Facts({ entry: { ModifyIndex, Session } }: { readonly entry: Entry }) {
  return (
    <p class="faint">
      {words.revision(ModifyIndex)}
      {Session !== undefined && (
        <>
          {', '}
          {words.heldBy} <a href={linkTo(['sessions'], { q: Session })}>{Session}</a>
        </>
      )}
    </p>
  )
}

function Remove({ name, index }: { readonly name: string; readonly index: number }) {
  const remove = async (): Promise<void> => {
    const path = withQuery(`/v1/kv/${pathOf(name)}`, { cas: String(index), dc: datacenter.value })
    const response = await (await request('DELETE', path)).text()
    if (response.trim() !== 'true') throw new ApiError(words.conflict, 0, words.reviewHint)
    goTo(['kv'], { at: name.slice(0, name.lastIndexOf('/') + 1) })
  }
  return (
    <Action
      label={texts.remove}
      confirmation={{ title: words.removeConfirm(name), detail: words.removeDetail }}
      work={remove}
    />
  )
}

interface ConflictProps {
  /** The current value; undefined if the key was deleted. */
  readonly theirs: string | undefined
  readonly onUseTheirs: () => void
  readonly onUseMine: () => void
}

/** Reports a concurrent change and lets the user choose which value to keep. */
function Conflict({ theirs, onUseTheirs, onUseMine }: ConflictProps) {
  return (
    <div class="notice" role="alert">
      <strong>{theirs === undefined ? words.gone : words.conflict}</strong>
      {theirs !== undefined && <p>{words.conflictDetail}</p>}
      {theirs !== undefined && <pre tabIndex={0}>{theirs}</pre>}
      <div class="buttons">
        <button type="button" onClick={onUseTheirs}>
          {words.useTheirs}
        </button>
        <button type="button" onClick={onUseMine}>
          {words.useMine}
        </button>
      </div>
    </div>
  )
}
