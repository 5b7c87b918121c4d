import type { KvEntryJson } from '../../../model/api/data.js'
import { withQuery } from '../../api.js'
import { datacenter, linkTo } from '../../route.js'
import { isMissing, useLive, type Live } from '../../live/live.js'
import { useOrigins } from '../../live/origins.js'
import { ConflictNotice } from '../../components/conflict.js'
import { Editor } from '../../components/editor.js'
import { languageOf } from '../../components/highlight.js'
import { LoadedData, Empty, ErrorNotice } from '../../components/loaded-data.js'
import { ServerOrigin } from '../../components/origin.js'
import { useDraft, type Draft, type Fields } from '../../components/use-draft.js'
import { texts } from '../../texts.js'
import { folderOf, pathOf } from './path.js'
import { RemoveKey } from './remove.js'
import { ValueForm } from './value.js'
import { bytesOf, textOf, writeKey } from './write.js'

const { kv: words } = texts

function fieldsOf([entry]: readonly KvEntryJson[]): Fields {
  const value = entry?.Value ?? null
  return { Value: textOf(value) ?? words.binary(bytesOf(value)) }
}

export function KeyPage({ name }: { readonly name: string }) {
  const live = useLive<readonly KvEntryJson[]>(withQuery(`/v1/kv/${pathOf(name)}`, { dc: datacenter.value }))
  const origins = useOrigins('key', { id: name })
  const origin = origins?.get(name)
  const entry = live.state === 'ready' ? live.data[0] : undefined
  const draft = useDraft(live, fieldsOf)
  if (origin !== undefined && entry !== undefined && !draft.isChanged)
    return <DeclaredKey entry={entry} origin={origin} />
  return <WritableKey name={name} live={origins === undefined ? { state: 'loading' } : live} draft={draft} />
}

function DeclaredKey({ entry, origin }: { readonly entry: KvEntryJson; readonly origin: string }) {
  const text = textOf(entry.Value)
  return (
    <>
      <p>
        {words.declared} <ServerOrigin origin={origin} />. {words.declaredDetail}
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

interface WritableKeyProps {
  readonly name: string
  readonly live: Live<readonly KvEntryJson[]>
  readonly draft: Draft
}

function WritableKey({ name, live, draft }: WritableKeyProps) {
  // An edit stays in view even if the key was deleted or cannot be read.
  if (live.state !== 'ready' && Object.keys(draft.edits).length === 0 && !draft.isSaved) {
    return (
      <LoadedData of={live} notFound={<Empty title={words.noKey(name)} />}>
        {() => null}
      </LoadedData>
    )
  }
  const entry = live.state === 'ready' ? live.data[0] : undefined
  const write = async (): Promise<Fields> => {
    await writeKey(name, draft.values.Value ?? '', entry?.ModifyIndex ?? 0, datacenter.value)
    return draft.values
  }
  const remove = entry && <RemoveKey entry={entry} onDone={() => draft.leave(linkTo(['kv'], { at: folderOf(name) }))} />
  const showsBinary = entry !== undefined && !draft.isChanged && !draft.isSaved && textOf(entry.Value) === undefined
  return (
    <>
      {live.state === 'refused' && !isMissing(live) && <ErrorNotice {...live} />}
      <ConflictNotice noun={words.noun} conflict={draft.conflict} labelOf={() => words.value} />
      {showsBinary ? (
        <>
          <Empty title={words.binary(bytesOf(entry.Value))}>{words.binaryDetail}</Empty>
          <div class="buttons">{remove}</div>
        </>
      ) : (
        <ValueForm draft={draft} isComplete={draft.isChanged} onSave={() => draft.save(write)}>
          {remove}
        </ValueForm>
      )}
      {entry !== undefined && <Facts entry={entry} />}
    </>
  )
}

function Facts({ entry: { ModifyIndex, Session } }: { readonly entry: KvEntryJson }) {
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
