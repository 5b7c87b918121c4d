import { useRef } from 'preact/hooks'
import { piecesOf, type Language } from './highlight.js'
import { applyEdit, withLineFeeds } from './line-endings.js'

interface EditorProps {
  readonly label: string
  readonly value: string
  readonly language: Language
  readonly rows?: number
  readonly onInput: (value: string) => void
}

/** A field for longer texts, in colours: these are drawn behind the letters that one types, at the same places. */
export function Editor({ label, value, language, rows = 14, onInput }: EditorProps) {
  const colours = useRef<HTMLPreElement>(null)
  const shown = withLineFeeds(value)
  return (
    <div class="editor">
      <pre ref={colours} aria-hidden="true">
        {piecesOf(shown, language).map(({ kind, text }, at) => (
          <span key={at} class={kind}>
            {text}
          </span>
        ))}
        {'\n'}
      </pre>
      <textarea
        aria-label={label}
        rows={rows}
        spellcheck={false}
        wrap="off"
        value={shown}
        onInput={event => {
          onInput(applyEdit(value, event.currentTarget.value))
        }}
        onScroll={event => {
          colours.current?.scrollTo(event.currentTarget.scrollLeft, event.currentTarget.scrollTop)
        }}
      />
    </div>
  )
}
