/** A 1-based position. Columns count UTF-16 units, as editors do. */
export interface LineColumn {
  readonly line: number
  readonly column: number
}

/** Converts offsets to lines and columns. Indexes the line breaks on first use. */
export class LineMap {
  readonly #text: string
  #starts: number[] | undefined

  constructor(text: string) {
    this.#text = text
  }

  /** Returns the position of an offset, clamped to the text. */
  position(offset: number): LineColumn {
    const starts = (this.#starts ??= lineStarts(this.#text))
    const at = Math.min(Math.max(offset, 0), this.#text.length)
    let low = 0
    let high = starts.length - 1
    while (low < high) {
      const middle = (low + high + 1) >> 1
      if ((starts[middle] ?? 0) <= at) low = middle
      else high = middle - 1
    }
    return { line: low + 1, column: at - (starts[low] ?? 0) + 1 }
  }

  /** The inverse of {@link position}. */
  offset({ line, column }: LineColumn): number {
    return ((this.#starts ??= lineStarts(this.#text))[line - 1] ?? this.#text.length) + column - 1
  }

  /** Formats an offset for messages: `3:14`. */
  label(offset: number): string {
    const { line, column } = this.position(offset)
    return `${line}:${column}`
  }
}

function lineStarts(text: string): number[] {
  const starts = [0]
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) starts.push(at + 1)
  return starts
}
