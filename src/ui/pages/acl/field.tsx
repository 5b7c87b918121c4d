import { Editor } from '../../components/editor.js'
import type { FieldForm } from './kinds.js'

interface FieldProps {
  readonly label: string
  readonly form: FieldForm
  readonly value: string
  readonly onInput: (text: string) => void
}

/** An input for one field of an ACL object. */
export function AclField({ label, form, value, onInput }: FieldProps) {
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
