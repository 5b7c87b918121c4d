import { texts } from '../texts.js'
import type { Conflict } from './use-draft.js'

const { draft: words } = texts

interface ConflictProps {
  /** The kind of object, such as `key`. */
  readonly noun: string
  readonly conflict: Conflict | undefined
  readonly labelOf: (field: string) => string
}

/** Reports a concurrent change, and lets the user choose whether to continue with the edit. */
export function ConflictNotice({ noun, conflict, labelOf }: ConflictProps) {
  if (conflict === undefined) return null
  const { theirs, discardEdit, acceptChange } = conflict
  return (
    <div class="notice" role="alert">
      <strong>{theirs === undefined ? words.deleted(noun) : words.changed(noun)}</strong>
      <p>{words.notWritten}</p>
      {Object.entries(theirs ?? {}).map(([field, text]) => (
        <div key={field}>
          <p>{words.current(labelOf(field), text === '')}</p>
          {text !== '' && <pre tabIndex={0}>{text}</pre>}
        </div>
      ))}
      <div class="buttons">
        <button type="button" onClick={discardEdit}>
          {words.useTheirs}
        </button>
        <button type="button" onClick={acceptChange}>
          {words.useMine}
        </button>
      </div>
    </div>
  )
}
