import { setTimeout } from 'node:timers/promises'
import { layingOut } from './json-layout.js'
import type { SerializedBody } from './prepared-body.js'
import { runAtOnce, runInSlices, type Work } from '../../lib/async/in-slices.js'
import { nextTurn } from '../../lib/async/next-turn.js'

/** A JSON array that is serialized item by item, so that it can be abandoned at the size limit. */
export interface JsonList {
  /** JSON text of each item. May be iterated more than once. */
  readonly items: Iterable<string>
  /** The JSON text around the array, where it is a member of an object. */
  readonly before?: string
  readonly after?: string
}

/** The content of a response, serialized or not. */
export type ResponseContent = SerializedBody | JsonList

export const jsonType = 'application/json'

/** Returns a list that is serialized lazily; `items` must not change until then. */
export const jsonList = <Item>(items: readonly Item[], json: (item: Item) => string): JsonList => ({
  items: {
    *[Symbol.iterator]() {
      for (const item of items) yield json(item)
    },
  },
})

/** Like {@link jsonList}, with a function that maps each item to its JSON value. */
export const mappedJsonList = <Item>(items: readonly Item[], view: (item: Item) => unknown): JsonList =>
  jsonList(items, item => JSON.stringify(view(item)))

/** Characters collected before they move from the JavaScript heap to a buffer. */
const chunkLength = 256 * 1024
/** After this many bytes of large bodies, the next one waits `pauseMs` so that other requests can run. */
const bytesPerTurn = 8 * 1024 * 1024
const pauseMs = 10

export interface BodyFormat {
  readonly pretty: boolean
  /** A longer body is replaced by a 413 response. */
  readonly maxBytes: number
}

/**
 * Serializes response bodies. Large ones are built in slices, and throttled so that each is sent or rejected before the
 * next allocates memory: pipelined requests, batched reads and the watches of a stream all arrive in one turn.
 */
export class BodySerializer {
  #bytes = 0
  #pause: Promise<void> | undefined
  /** Resolves when the body that is being built in slices is complete. */
  #building: Promise<unknown> | undefined

  serialize(content: ResponseContent, format: BodyFormat): SerializedBody | Promise<SerializedBody> {
    const turn = this.#building ?? (this.#bytes >= bytesPerTurn ? this.#pause : undefined)
    if (turn !== undefined) {
      // Small bodies never queue behind large ones.
      const small = runAtOnce(serializing(content, { ...format, maxBytes: Math.min(format.maxBytes, chunkLength) }))
      return small ?? turn.then(() => this.serialize(content, format))
    }
    const complete = (built: SerializedBody | undefined): SerializedBody => {
      const bytes = built?.bytes.length ?? format.maxBytes
      if (bytes > chunkLength) this.#count(bytes)
      return built ?? tooLarge(format.maxBytes)
    }
    const built = runInSlices(serializing(content, format))
    if (!(built instanceof Promise)) return complete(built)
    const completed = built.then(complete).finally(() => {
      this.#building = undefined
    })
    this.#building = completed.catch(() => undefined)
    return completed
  }

  #count(bytes: number): void {
    this.#bytes += bytes
    // Start the timer in the next event loop turn, since Node.js measures a delay from the start of the current one.
    this.#pause ??= nextTurn().then(async () => {
      await setTimeout(pauseMs)
      this.#bytes = 0
      this.#pause = undefined
    })
  }
}

/** Undefined when the body exceeds the limit. */
function* serializing(content: ResponseContent, { pretty, maxBytes }: BodyFormat): Work<SerializedBody | undefined> {
  const built = 'items' in content ? yield* serializingList(content, maxBytes) : content
  if (built?.type !== jsonType) return built
  if (built.bytes.length > maxBytes) return undefined
  if (!pretty) return built
  const bytes = yield* layingOut(built.bytes, maxBytes)
  return bytes && { ...built, bytes }
}

function* serializingList(
  { items, before = '', after = '' }: JsonList,
  maxBytes: number,
): Work<SerializedBody | undefined> {
  const chunks: Buffer[] = []
  let length = 0
  let text = `${before}[`
  let separator = ''
  for (const item of items) {
    text += separator + item
    separator = ','
    if (text.length < chunkLength) continue
    const chunk = Buffer.from(text)
    text = ''
    length += chunk.length
    if (length > maxBytes) return undefined
    chunks.push(chunk)
    yield
  }
  const last = Buffer.from(`${text}]${after}`)
  const bytes = chunks.length === 0 ? last : Buffer.concat([...chunks, last])
  return { status: 200, type: jsonType, bytes }
}

const tooLarge = (maxBytes: number): SerializedBody => ({
  status: 413,
  type: 'text/plain; charset=utf-8',
  bytes: Buffer.from(
    `Response too large, max size: ${maxBytes} bytes (limits.http_max_response_bytes). Use a longer prefix or a filter, or raise the limit.`,
  ),
})
