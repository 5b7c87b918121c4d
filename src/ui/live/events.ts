/** One response on the event stream: which request it belongs to and how to reconstruct its body. */
export interface ResponseEvent {
  /** The index of the request within the stream. */
  readonly watch: number
  readonly status: number
  /** A number of up to 64 bits. */
  readonly index?: string
  /** Accompanies an error. */
  readonly hint?: string
  /** Set if ACLs have removed entries, or may have. */
  readonly filtered?: true
  /** If set, `body` is a patch: it replaces all but this many leading and trailing characters of the previous body. */
  // eslint-disable-next-line muster/word-list -- a field of the stream
  readonly keep?: readonly [number, number]
  readonly body: string
}

/** Parses server-sent events from arbitrarily split chunks. */
export class EventReader {
  #rest = ''

  /** Returns the events that this chunk completes. */
  read(piece: string): readonly ResponseEvent[] {
    const blocks = (this.#rest + piece).split('\n\n')
    this.#rest = blocks.pop() ?? ''
    return blocks.flatMap(eventOf)
  }
}

function eventOf(block: string): readonly ResponseEvent[] {
  const lines = block.split('\n').flatMap(line => (line.startsWith('data: ') ? [line.slice(6)] : []))
  const [about, ...body] = lines
  return about === undefined ? [] : [{ ...(JSON.parse(about) as Omit<ResponseEvent, 'body'>), body: body.join('\n') }]
}

/** Applies an event to the previous body. */
export const bodyAfter = (before: string, { keep: ends, body }: ResponseEvent): string =>
  ends === undefined ? body : before.slice(0, ends[0]) + body + before.slice(before.length - ends[1])
