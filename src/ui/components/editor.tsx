import { useRef } from 'preact/hooks'
import { highlightSpans, type Language } from './highlight.js'
import { applyEdit, withLineFeeds } from './line-endings.js'

interface EditorProps {
  readonly label: string
  readonly value: string
  readonly language: Language
  readonly rows?: number
  readonly onInput: (value: string) => void
}

/** A textarea with syntax highlighting, which is drawn in an aligned layer behind it. */
export function Editor({ label, value, language, rows = 14, onInput }: EditorProps) {
  const colours = useRef<HTMLPreElement>(null)
  const shown = withLineFeeds(value)
  return (
    <div class="editor">
      <pre ref={colours} aria-hidden="true">
        {highlightSpans(shown, language).map(({ kind, text }, at) => (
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
