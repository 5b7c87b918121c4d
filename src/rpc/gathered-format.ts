import { MusterError } from '../common/errors.js'
import { fieldsOf } from '../common/plain-data.js'
import type { GatheredRead, WholeAnswer } from './types.js'

/*
 * Reads that an agent hands on together travel as JSON, `[[target, headers], ...]`, and their answers come in parts, as
 * they are ready. A part is one line of JSON, `[{"at", "status", "headers", "length"}, ...]`, and the bodies behind it.
 * `at` is the place of the read in the request; where it stands alone, this read has to come by itself.
 */

/** Takes one answer; undefined: the read has to come by itself. */
export type TakeAnswer = (at: number, answer: WholeAnswer | undefined) => void

/**
 * Reads in one request, at most: more would gain nothing, and lose more when it breaks off. All are begun in one turn
 * of the event loop, so whoever sends thousands would have everybody else wait.
 */
export const maxReads = 64

const lineBreak = 0x0a
/**
 * Bytes of a part's first line, and of one answer: far more than the headers of all answers come to, and than an answer
 * has that travels with others.
 */
const max = { line: 1024 * 1024, answer: 1024 * 1024 }

const malformed = (what: string): MusterError =>
  new MusterError('CLUSTER_MESSAGE', `${what} cannot be read`, {
    status: 400,
    hint: 'the other agent may be running a different version',
  })

const areTexts = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every(one => typeof one === 'string')

/** The body of a request for several reads. */
export const encodeReads = (reads: readonly GatheredRead[]): string =>
  JSON.stringify(reads.map(({ target, headers }) => [target, headers]))

/**
 * The reads of such a request.
 * @throws MusterError CLUSTER_MESSAGE (400)
 */
export function decodeReads(body: unknown): readonly GatheredRead[] {
  if (!Array.isArray(body) || body.length > maxReads) throw malformed('the list of reads')
  return body.map((one: unknown) => {
    const [target, headers] = Array.isArray(one) ? (one as readonly unknown[]) : []
    if (typeof target !== 'string' || !areTexts(headers)) throw malformed('one of the reads')
    return { target, headers }
  })
}

/** The bytes of one part. */
export function encodePart(answers: ReadonlyMap<number, WholeAnswer | undefined>): Buffer {
  const heads = Array.from(answers, ([at, answer]) =>
    answer === undefined ? { at } : { at, status: answer.status, headers: answer.headers, length: answer.bytes.length },
  )
  const bodies = Array.from(answers.values(), answer => answer?.bytes ?? nothing)
  return Buffer.concat([Buffer.from(`${JSON.stringify(heads)}\n`), ...bodies])
}

const nothing = Buffer.alloc(0)

interface Head {
  readonly at: number
  /** Undefined: the read has to come by itself. */
  readonly given: Pick<WholeAnswer, 'status' | 'headers'> | undefined
  readonly length: number
}

/** Takes parts to pieces as their bytes come. */
export class PartReader {
  readonly #take: TakeAnswer
  #chunks: Buffer[] = []
  #size = 0
  /** With fewer bytes there is nothing to do. */
  #needed = 1

  constructor(take: TakeAnswer) {
    this.#take = take
  }

  /** @throws MusterError CLUSTER_MESSAGE, and what taking an answer throws */
  read(chunk: Buffer): void {
    this.#chunks.push(chunk)
    this.#size += chunk.length
    if (this.#size < this.#needed) return
    let bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks)
    for (let length = this.#part(bytes); length > 0; length = this.#part(bytes)) bytes = bytes.subarray(length)
    this.#chunks = bytes.length === 0 ? [] : [bytes]
    this.#size = bytes.length
  }

  /** Gives the answers of the part that these bytes begin with, and its length; 0 while some of it is missing. */
  #part(bytes: Buffer): number {
    const end = bytes.indexOf(lineBreak)
    if (end < 0) {
      if (bytes.length > max.line) throw malformed('the batch response')
      this.#needed = bytes.length + 1
      return 0
    }
    const heads = headsIn(bytes.toString('utf8', 0, end))
    const length = heads.reduce((sum, head) => sum + head.length, end + 1)
    this.#needed = bytes.length < length ? length : 1
    if (bytes.length < length) return 0
    let from = end + 1
    for (const { at, given, length: size } of heads) {
      this.#take(at, given && { ...given, bytes: bytes.subarray(from, from + size) })
      from += size
    }
    return length
  }
}

const isLength = (value: unknown): value is number =>
  typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= max.answer

function headsIn(line: string): readonly Head[] {
  const heads = JSON.parse(line) as unknown
  if (!Array.isArray(heads)) throw malformed('the batch response')
  return heads.map((head: unknown) => {
    const { at, status, headers, length } = fieldsOf(head)
    if (typeof at !== 'number') throw malformed('an entry in the batch response')
    if (status === undefined) return { at, given: undefined, length: 0 }
    if (typeof status !== 'number' || !areTexts(headers) || !isLength(length))
      throw malformed('an entry in the batch response')
    return { at, given: { status, headers }, length }
  })
}
