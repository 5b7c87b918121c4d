import { useState } from 'preact/hooks'
import { ApiError, request, withQuery } from '../../api.js'
import { Form, TextInput } from '../../components/form.js'
import { datacenter, linkTo } from '../../route.js'
import { ConflictNotice } from '../../components/conflict.js'
import { LoadedData, Empty } from '../../components/loaded-data.js'
import { Copyable } from '../../components/copy.js'
import { Editor } from '../../components/editor.js'
import { ServerOrigin } from '../../components/origin.js'
import { notYetCreated, useDraft, type Draft, type Fields } from '../../components/use-draft.js'
import { useLive, type Live } from '../../live/live.js'
import { texts } from '../../texts.js'
import { ObjectFacts } from './facts.js'
import {
  readField,
  textIn,
  titleOf,
  formatField,
  versionOf,
  type AclKind,
  type AclObject,
  type FieldForm,
} from './kinds.js'
import { RemoveObject } from './remove.js'

const { access: words } = texts

/** Views and edits an ACL object, or creates one if `id` is ''. */
export function AclForm({ kind, id }: { readonly kind: AclKind; readonly id: string }) {
  const [secret, setSecret] = useState('')
  return secret === '' ? <ObjectForm kind={kind} id={id} onSecret={setSecret} /> : <NewSecret secret={secret} />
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

const pathOf = ({ itemPath }: AclKind, id: string): string =>
  withQuery(id === '' ? itemPath : `${itemPath}/${encodeURIComponent(id)}`, { dc: datacenter.value })

function useAclObject(kind: AclKind, id: string): Live<AclObject> {
  const live = useLive<AclObject>(id === '' ? undefined : pathOf(kind, id))
  // Like Consul, the API may report a missing object with 403. A token that can read the list was not denied.
  const isForbidden = live.state === 'refused' && live.status === 403
  const list = useLive(isForbidden ? withQuery(kind.listPath, { dc: datacenter.value }) : undefined)
  return id === '' || list.state === 'ready' ? notYetCreated : live
}

const fieldsOf = ({ fields }: AclKind, object: AclObject): Fields =>
  Object.fromEntries(Object.entries(fields).map(([name, form]) => [name, formatField(object, name, form)]))

const labelOf = (field: string): string => words.fields[field] ?? field

/** Omits the instructions for typing that follow the name. */
const shortLabelOf = (field: string): string => labelOf(field).replace(/[,:;].*/, '')

interface ObjectFormProps {
  readonly kind: AclKind
  readonly id: string
  readonly onSecret: (secret: string) => void
}

function ObjectForm({ kind, id, onSecret }: ObjectFormProps) {
  const isNew = id === ''
  const live = useAclObject(kind, id)
  const draft = useDraft(live, object => fieldsOf(kind, object))
  const stored = live.state === 'ready' ? live.data : undefined
  const unavailable = !isNew && stored === undefined && (
    <LoadedData of={live} notFound={<Empty title={words.gone(words.nouns[kind.tab], id)} />}>
      {() => null}
    </LoadedData>
  )
  if (unavailable && !draft.isChanged) return unavailable
  const origin = textIn(stored ?? {}, 'Origin')
  const list = linkTo(['access', kind.tab])
  const showsSecret = isNew && kind.tab === 'tokens'
  const write = async (): Promise<Fields> => {
    const path = withQuery(pathOf(kind, id), { cas: versionOf(stored ?? {}) })
    const saved = (await (await request('PUT', path, applyEdits(kind, stored ?? {}, draft.edits))).json()) as AclObject
    if (showsSecret) onSecret(textIn(saved, 'SecretID'))
    return fieldsOf(kind, saved)
  }
  return (
    <Form onSubmit={() => draft.save(write, showsSecret ? undefined : list)}>
      <h2>{isNew ? words.newTitle(words.nouns[kind.tab]) : titleOf(kind, stored ?? draft.values)}</h2>
      {draft.conflict === undefined && unavailable}
      <ConflictNotice noun={words.nouns[kind.tab]} conflict={draft.conflict} labelOf={shortLabelOf} />
      {stored !== undefined && <ObjectFacts kind={kind} object={stored} />}
      <Inputs kind={kind} draft={draft} isNew={isNew} isReadOnly={origin !== '' || (isNew && draft.isSaving)} />
      {draft.failure}
      {origin === '' ? (
        <div class="buttons">
          <button class="main" disabled={!draft.canSave || (!isNew && stored === undefined)}>
            {isNew ? texts.create : texts.save}
          </button>
          {stored && (
            <RemoveObject kind={kind} object={stored} path={pathOf(kind, id)} onDone={() => draft.leave(list)} />
          )}
          <span role="status">{draft.isSaving && texts.draft.saving}</span>
        </div>
      ) : (
        <p>
          {words.declared} <ServerOrigin origin={origin} />. {words.declaredDetail}
        </p>
      )}
    </Form>
  )
}

interface InputsProps {
  readonly kind: AclKind
  readonly draft: Draft
  readonly isNew: boolean
  readonly isReadOnly: boolean
}

function Inputs({ kind, draft, isNew, isReadOnly }: InputsProps) {
  const fields = Object.entries(kind.fields).filter(([name]) => isNew || kind.createOnly?.includes(name) !== true)
  return (
    <>
      {fields.map(([name, form]) => (
        <AclField
          key={name}
          label={labelOf(name)}
          form={form}
          value={draft.values[name] ?? formatField({}, name, form)}
          onInput={isReadOnly ? undefined : text => draft.edit(name, text)}
        />
      ))}
    </>
  )
}

/** Returns the object with the form's edits applied. */
function applyEdits({ fields }: AclKind, before: AclObject, edits: Fields): AclObject {
  const values = Object.entries(fields).flatMap(([name, form]) => {
    // A select's displayed value counts even if the user has not changed it.
    const isChoice = typeof form === 'object' && 'oneOf' in form
    const text = edits[name] ?? (isChoice ? formatField(before, name, form) : undefined)
    if (text === undefined) return []
    try {
      return [[name, readField(text, form, before[name])] as const]
    } catch (error) {
      throw new ApiError(words.badJson(labelOf(name)), 0, error instanceof Error ? error.message : '')
    }
  })
  return { ...before, ...Object.fromEntries(values) }
}

interface FieldProps {
  readonly label: string
  readonly form: FieldForm
  readonly value: string
  /** Without it, the field is read-only. */
  readonly onInput: ((text: string) => void) | undefined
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
          disabled={onInput === undefined}
          onChange={event => {
            onInput?.(event.currentTarget.value)
          }}
        >
          {[...new Set([...form.oneOf, value])].map(word => (
            <option key={word}>{word}</option>
          ))}
        </select>
      ) : (
        <TextInput
          autocomplete="off"
          spellcheck={false}
          readOnly={onInput === undefined}
          value={value}
          onInput={onInput}
        />
      )}
    </label>
  )
}
