import { setTimeout } from 'node:timers/promises'
import { layingOut } from './json-layout.js'
import type { SerializedBody } from './prepared-body.js'
import { itemBytes, WorkQueue, type QueueMemory, type Requester } from './work-queue.js'
import { runAtOnce, type Work } from '../../lib/async/in-slices.js'
import { nextTurn } from '../../lib/async/next-turn.js'

/** A JSON array that is serialized item by item, so that it can be abandoned at the size limit. */
export interface JsonList {
  /** JSON text of each item. May be iterated more than once. */
  readonly items: Iterable<string>
  /** The estimated memory that the items retain until then. */
  readonly retainedBytes: number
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
  retainedBytes: items.length * itemBytes.reference,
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
  readonly #collecting: WorkQueue
  readonly #serializing: WorkQueue
  #bytes = 0
  #pause: Promise<void> | undefined

  constructor(memory: QueueMemory) {
    this.#collecting = new WorkQueue(memory)
    this.#serializing = new WorkQueue(memory, () => (this.#bytes >= bytesPerTurn ? this.#pause : undefined))
  }

  /**
   * Collects the content of a response. The first step runs at once, so that it can take a snapshot, and so that a
   * small collection never waits.
   * @throws like {@link WorkQueue.run}
   */
  collect<Result>(work: Work<Result>, requester: Requester, bytes: number): Result | Promise<Result> {
    const first = work.next()
    return first.done === true ? first.value : this.#collecting.run(work, requester, bytes)
  }

  /** @throws like {@link WorkQueue.run} */
  serialize(
    content: ResponseContent,
    format: BodyFormat,
    requester: Requester,
  ): SerializedBody | Promise<SerializedBody> {
    if (this.#serializing.isBusy) {
      // Small bodies never queue behind large ones.
      const small = runAtOnce(serializing(content, { ...format, maxBytes: Math.min(format.maxBytes, chunkLength) }))
      if (small !== undefined) return small
    }
    const bytes = 'items' in content ? content.retainedBytes : content.bytes.length
    return this.#serializing.run(this.#counted(content, format), requester, bytes)
  }

  *#counted(content: ResponseContent, format: BodyFormat): Work<SerializedBody> {
    const built = yield* serializing(content, format)
    const bytes = built?.bytes.length ?? format.maxBytes
    if (bytes > chunkLength) this.#count(bytes)
    return built ?? tooLarge(format.maxBytes)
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
