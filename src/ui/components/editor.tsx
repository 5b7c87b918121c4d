import { useRef } from 'preact/hooks'
import { highlightSpans, type Language } from './highlight.js'

/** A text as a textarea holds it: every line ends with LF. */
const withLineFeeds = (text: string): string => text.replace(/\r\n?/g, '\n')

/**
 * Applies an edit that was made in a textarea to the original text. Lines outside the edit keep their endings, and new
 * lines end like the first line of the original.
 */
function applyEdit(original: string, edited: string): string {
  if (!original.includes('\r')) return edited
  const normalized = withLineFeeds(original)
  const shortest = Math.min(normalized.length, edited.length)
  let head = 0
  while (head < shortest && normalized[head] === edited[head]) head++
  let tail = 0
  while (head + tail < shortest && normalized.at(-1 - tail) === edited.at(-1 - tail)) tail++
  const ending = /\r\n?|\n/.exec(original)?.[0] ?? '\n'
  const result =
    original.slice(0, offsetIn(original, head))
    + edited.slice(head, edited.length - tail).replaceAll('\n', ending)
    + original.slice(offsetIn(original, normalized.length - tail))
  // A lone CR that ends up before an LF would merge two line endings into one.
  return withLineFeeds(result) === edited ? result : edited.replaceAll('\n', ending)
}

/** The offset in the original that corresponds to an offset in the textarea. */
function offsetIn(original: string, textareaOffset: number): number {
  let offset = 0
  for (let i = 0; i < textareaOffset; i++) offset += original.startsWith('\r\n', offset) ? 2 : 1
  return offset
}

interface EditorProps {
  readonly label: string
  readonly value: string
  readonly language: Language
  readonly rows?: number
  /** Without it, the value is read-only. */
  readonly onInput?: ((value: string) => void) | undefined
}

/** A textarea with syntax highlighting, which is drawn in an aligned layer behind it. */
export function Editor({ label, value, language, rows = 14, onInput }: EditorProps) {
  const highlightLayer = useRef<HTMLPreElement>(null)
  const normalized = withLineFeeds(value)
  return (
    <div class="editor">
      <pre ref={highlightLayer} aria-hidden="true">
        {highlightSpans(normalized, language).map(({ kind, text }, at) => (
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
        readOnly={onInput === undefined}
        wrap="off"
        value={normalized}
        onInput={event => {
          onInput?.(applyEdit(value, event.currentTarget.value))
        }}
        onScroll={event => {
          highlightLayer.current?.scrollTo(event.currentTarget.scrollLeft, event.currentTarget.scrollTop)
        }}
      />
    </div>
  )
}
