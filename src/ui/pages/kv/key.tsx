import { useState } from 'preact/hooks'
import { ApiError, request, withQuery } from '../../api.js'
import { datacenter, goTo, linkTo } from '../../address.js'
import { useLive } from '../../live/live.js'
import { Action } from '../../components/action.js'
import { LoadedData, Empty } from '../../components/loaded-data.js'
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
  const [begun, setBegun] = useState<Draft>()
  // Keep showing a draft even if the key was deleted.
  const isShown = live.state === 'ready' || (live.state === 'refused' && live.status === 404 && begun !== undefined)
  if (!isShown) {
    return (
      <LoadedData of={live} absent={<Empty title={words.noKey(name)} />}>
        {() => null}
      </LoadedData>
    )
  }
  const entry = live.state === 'ready' ? live.data[0] : undefined
  const text = textOf(entry?.Value ?? null)
  const index = entry?.ModifyIndex ?? 0
  const draft = begun?.isSaved === true && begun.index !== index ? undefined : begun
  const isOvertaken = draft !== undefined && draft.index !== index && draft.value !== text
  if (text === undefined && draft === undefined)
    return <Empty title={words.binary(bytesOf(entry?.Value ?? null))}>{words.binaryMore}</Empty>
  return (
    <>
      {isOvertaken && (
        <Conflict
          theirs={entry === undefined ? undefined : (text ?? words.binary(bytesOf(entry.Value)))}
          onTakeTheirs={() => {
            setBegun(undefined)
          }}
          onKeepMine={() => {
            setBegun({ ...draft, index })
          }}
        />
      )}
      <ValueForm
        value={draft?.value ?? text ?? ''}
        isSaved={draft?.isSaved === true || (begun?.isSaved === true && draft === undefined)}
        isChanged={draft !== undefined && !draft.isSaved && !isOvertaken && draft.value !== text}
        onInput={value => {
          setBegun({ value, index: draft?.index ?? index, isSaved: false })
        }}
        onSave={async value => {
          // If the CAS write fails, the conflicting change arrives through the watch.
          const from = draft?.index ?? index
          if (await writeKey(name, value, from)) setBegun({ value, index: from, isSaved: true })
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
    if (response.trim() !== 'true') throw new ApiError(words.conflict, 0, words.lookAgain)
    goTo(['kv'], { at: name.slice(0, name.lastIndexOf('/') + 1) })
  }
  return <Action label={texts.remove} sure={{ title: words.removeSure(name), more: words.removeMore }} work={remove} />
}

interface ConflictProps {
  /** The current value; undefined if the key was deleted. */
  readonly theirs: string | undefined
  readonly onTakeTheirs: () => void
  readonly onKeepMine: () => void
}

/** Reports a concurrent change and lets the user choose which value to keep. */
function Conflict({ theirs, onTakeTheirs, onKeepMine }: ConflictProps) {
  return (
    <div class="notice" role="alert">
      <strong>{theirs === undefined ? words.gone : words.conflict}</strong>
      {theirs !== undefined && <p>{words.conflictMore}</p>}
      {theirs !== undefined && <pre tabIndex={0}>{theirs}</pre>}
      <div class="buttons">
        <button type="button" onClick={onTakeTheirs}>
          {words.takeTheirs}
        </button>
        <button type="button" onClick={onKeepMine}>
          {words.keepMine}
        </button>
      </div>
    </div>
  )
}
