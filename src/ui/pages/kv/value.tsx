import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { useAction } from '../../components/action.js'
import { Editor } from '../../components/editor.js'
import { languageOf, type Language } from '../../components/highlight.js'
import { texts } from '../../texts.js'

const { kv: words } = texts

interface ValueFormProps {
  readonly value: string
  readonly isChanged: boolean
  readonly isSaved?: boolean
  readonly onInput: (value: string) => void
  readonly onSave: (value: string) => Promise<void>
  readonly children?: ComponentChildren
}

/** An editor for a key's value, with syntax highlighting. */
export function ValueForm({ value, isChanged, isSaved = false, onInput, onSave, children }: ValueFormProps) {
  const { isBusy, failure, run } = useAction()
  const [chosen, setChosen] = useState<Language>()
  const language = chosen ?? languageOf(value)
  const syntaxError = language === 'json' && value !== '' ? jsonSyntaxError(value) : undefined
  return (
    <form
      onSubmit={event => {
        event.preventDefault()
        void run(() => onSave(value))
      }}
    >
      <Editor label={words.value} value={value} language={language} onInput={onInput} />
      {syntaxError !== undefined && <p class="warning">{words.badJson(syntaxError)}</p>}
      {failure}
      <div class="buttons">
        <button class="main" disabled={isBusy || !isChanged}>
          {texts.save}
        </button>
        <span role="status" class="passing">
          {isSaved && words.saved}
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
    </form>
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
