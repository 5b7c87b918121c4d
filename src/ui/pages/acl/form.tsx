import { useState } from 'preact/hooks'
import { read, ApiError, request, withQuery } from '../../api.js'
import { datacenter, goTo, linkTo } from '../../route.js'
import { Action, useAction } from '../../components/action.js'
import { LoadedData, Empty } from '../../components/loaded-data.js'
import { Copyable } from '../../components/copy.js'
import { OriginLink } from '../../components/origin.js'
import { useData } from '../../components/use-data.js'
import { texts } from '../../texts.js'
import { readField, textIn, formatField, type AclKind, type AclObject, type FieldForm } from './kinds.js'
import { Editor } from '../../components/editor.js'

const { access: words } = texts

/** Views and edits an ACL object, or creates one if `id` is ''. */
export function AclForm({ kind, id }: { readonly kind: AclKind; readonly id: string }) {
  const found = useData<AclObject>(
    id === '' ? undefined : withQuery(`${kind.itemPath}/${encodeURIComponent(id)}`, { dc: datacenter.value }),
  )
  const [secret, setSecret] = useState('')
  if (secret !== '') return <NewSecret secret={secret} />
  if (id === '') return <Fields kind={kind} before={{}} id="" onSecret={setSecret} />
  return (
    <LoadedData of={found} notFound={<Empty title={words.gone(id)} />}>
      {before => <Fields kind={kind} before={before} id={id} onSecret={setSecret} />}
    </LoadedData>
  )
}

/** Shows a new token's secret, which lists never show again. */
function NewSecret({ secret }: { readonly secret: string }) {
  return (
    <div class="notice" role="status">
      <strong>{words.secret}</strong>
      <p>
        <Copyable text={secret} />
      </p>
      <a href={linkTo(['access', 'tokens'])}>{texts.close}</a>
    </div>
  )
}

interface FieldsProps {
  readonly kind: AclKind
  readonly before: AclObject
  readonly id: string
  readonly onSecret: (secret: string) => void
}

function Fields({ kind, before, id, onSecret }: FieldsProps) {
  const { isBusy, failure, run } = useAction()
  const [edits, setEdits] = useState<Readonly<Record<string, string>>>({})
  const origin = textIn(before, 'Origin')
  const visibleFields = Object.entries(kind.fields).filter(
    ([name]) => id === '' || kind.createOnly?.includes(name) !== true,
  )
  const path = withQuery(id === '' ? kind.itemPath : `${kind.itemPath}/${encodeURIComponent(id)}`, {
    dc: datacenter.value,
  })
  const save = async (): Promise<void> => {
    // Fields that were not edited may have changed since the form was opened.
    const current = id === '' ? before : await read<AclObject>(path)
    const saved = (await (await request('PUT', path, applyEdits(kind, current, edits))).json()) as AclObject
    if (id === '' && kind.tab === 'tokens') onSecret(textIn(saved, 'SecretID'))
    else goTo(['access', kind.tab])
  }
  return (
    <form
      onSubmit={event => {
        event.preventDefault()
        void run(save)
      }}
    >
      <h2>{id === '' ? words.newTitle[kind.tab] : <code>{id}</code>}</h2>
      {visibleFields.map(([name, form]) => (
        <AclField
          key={name}
          label={words.fields[name] ?? name}
          form={form}
          value={edits[name] ?? formatField(before, name, form)}
          onInput={text => {
            setEdits({ ...edits, [name]: text })
          }}
        />
      ))}
      {failure}
      {origin === '' ? (
        <div class="buttons">
          <button class="main" disabled={isBusy}>
            {id === '' ? texts.create : texts.save}
          </button>
          {id !== '' && <Remove kind={kind} path={path} name={textIn(before, 'Name') || id} />}
        </div>
      ) : (
        <p>
          {words.declared} <OriginLink origin={origin} />. {words.declaredDetail}
        </p>
      )}
    </form>
  )
}

function Remove({ kind, path, name }: { readonly kind: AclKind; readonly path: string; readonly name: string }) {
  return (
    <Action
      label={texts.remove}
      confirmation={{ title: words.removeConfirm(name), detail: words.removeDetail }}
      work={async () => {
        await request('DELETE', path)
        goTo(['access', kind.tab])
      }}
    />
  )
}

/** Returns the object with the form's edits applied. */
function applyEdits({ fields }: AclKind, before: AclObject, edits: Readonly<Record<string, string>>): AclObject {
  const values = Object.entries(fields).flatMap(([name, form]) => {
    // A select's displayed value counts even if the user has not changed it.
    const isChoice = typeof form === 'object' && 'oneOf' in form
    const text = edits[name] ?? (isChoice ? formatField(before, name, form) : undefined)
    if (text === undefined) return []
    try {
      return [[name, readField(text, form, before[name])] as const]
    } catch (error) {
      throw new ApiError(words.badJson(words.fields[name] ?? name), 0, error instanceof Error ? error.message : '')
    }
  })
  return { ...before, ...Object.fromEntries(values) }
}

interface FieldProps {
  readonly label: string
  readonly form: FieldForm
  readonly value: string
  readonly onInput: (text: string) => void
}

function AclField({ label, form, value, onInput }: FieldProps) {
  if (form === 'text' || form === 'json') {
    return (
      <div class="field">
        <span>{label}</span>
        <Editor label={label} value={value} language={form === 'json' ? 'json' : 'rules'} rows={12} onInput={onInput} />
      </div>
    )
  }
  return (
    <label class="field">
      {label}
      {typeof form === 'object' && 'oneOf' in form ? (
        <select
          value={value}
          onChange={event => {
            onInput(event.currentTarget.value)
          }}
        >
          {[...new Set([...form.oneOf, value])].map(word => (
            <option key={word}>{word}</option>
          ))}
        </select>
      ) : (
        <input
          type="text"
          autocomplete="off"
          spellcheck={false}
          value={value}
          onInput={event => {
            onInput(event.currentTarget.value)
          }}
        />
      )}
    </label>
  )
}
