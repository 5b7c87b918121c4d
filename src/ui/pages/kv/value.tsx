import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { Editor } from '../../components/editor.js'
import { Form } from '../../components/form.js'
import { languageOf, type Language } from '../../components/highlight.js'
import type { Draft } from '../../components/use-draft.js'
import { texts } from '../../texts.js'

const { kv: words } = texts

interface ValueFormProps {
  /** Has the field `Value`. */
  readonly draft: Draft
  /** Whether there is something to save. */
  readonly isComplete: boolean
  readonly isReadOnly?: boolean
  readonly onSave: () => void
  readonly children?: ComponentChildren
}

/** An editor for a key's value, with syntax highlighting. */
export function ValueForm({ draft, isComplete, isReadOnly = false, onSave, children }: ValueFormProps) {
  const { Value: value = '' } = draft.values
  const onInput = isReadOnly ? undefined : (text: string) => draft.edit('Value', text)
  const [chosen, setChosen] = useState<Language>()
  const language = chosen ?? languageOf(value)
  const syntaxError = language === 'json' && value !== '' ? jsonSyntaxError(value) : undefined
  return (
    <Form onSubmit={onSave}>
      <Editor label={words.value} value={value} language={language} onInput={onInput} />
      {syntaxError !== undefined && <p class="warning">{words.badJson(syntaxError)}</p>}
      {draft.failure}
      <div class="buttons">
        <button class="main" disabled={!draft.canSave || !isComplete}>
          {texts.save}
        </button>
        <span role="status" class={draft.isSaving ? 'faint' : 'passing'}>
          {draft.isSaving ? texts.draft.saving : draft.isSaved && words.saved}
        </span>
        <label class="end">
          {words.language}{' '}
          <select
            value={language}
            onChange={event => {
              setChosen(event.currentTarget.value as Language)
            }}
          >
            {Object.entries(words.languages).map(([name, text]) => (
              <option key={name} value={name}>
                {text}
              </option>
            ))}
          </select>
        </label>
        {children}
      </div>
    </Form>
  )
}

/** Invalid JSON may be intentional, so it produces a warning but can be saved. */
function jsonSyntaxError(text: string): string | undefined {
  try {
    JSON.parse(text)
    return undefined
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}
