import { MusterError } from '../../lib/errors.js'
import { isObject } from '../../lib/data/plain-data.js'
import { isPrintable, printable } from '../../lib/text/printable.js'

const maxTextLength = 512

/** Shortens and escapes an explanation, so that {@link MessageReader.text} accepts it. */
export const asMessageText = (text: string): string => printable(text).slice(0, maxTextLength)

/**
 * Reads and validates the fields of a JSON message from another agent. A missing or mistyped field throws an error that
 * names it.
 */
export class MessageReader {
  readonly #fields: Readonly<Record<string, unknown>>
  readonly #subject: string

  /** @throws MusterError CLUSTER_MESSAGE if `value` is not an object */
  constructor(value: unknown, subject: string) {
    if (!isObject(value)) throw malformed(subject, 'is not an object')
    this.#fields = value
    this.#subject = subject
  }

  /**
   * Reads a string of at most 512 characters. Rejects control characters, since the value is displayed, logged and
   * compared verbatim.
   */
  text(name: string): string {
    const value = this.#fields[name]
    if (typeof value !== 'string' || value.length > maxTextLength)
      throw malformed(this.#subject, `has no string '${name}'`)
    if (!isPrintable(value))
      throw malformed(
        this.#subject,
        `has control characters in '${name}': ${printable(JSON.stringify(value.slice(0, 100)))}`,
      )
    return value
  }

  /** Reads base64-encoded bytes. */
  bytes(name: string, max: number): Buffer {
    const value = this.#fields[name]
    if (typeof value !== 'string' || value.length > (max * 4) / 3 + 4)
      throw malformed(this.#subject, `has no base64 of at most ${max} bytes in '${name}'`)
    return Buffer.from(value, 'base64')
  }

  optionalText(name: string): string | undefined {
    return this.#fields[name] === undefined ? undefined : this.text(name)
  }

  number(name: string): number {
    const value = this.#fields[name]
    if (typeof value !== 'number' || !Number.isFinite(value)) throw malformed(this.#subject, `has no number '${name}'`)
    return value
  }

  flag(name: string): boolean {
    const value = this.#fields[name]
    if (typeof value !== 'boolean') throw malformed(this.#subject, `has no boolean '${name}'`)
    return value
  }

  has(name: string): boolean {
    return this.#fields[name] !== undefined
  }

  object(name: string): MessageReader {
    return new MessageReader(this.#fields[name], `${this.#subject}.${name}`)
  }

  /** Maps the first `maxItems` items of a list. A missing list is empty. */
  list<Item>(name: string, maxItems: number, read: (item: unknown) => Item): readonly Item[] {
    const value = this.#fields[name]
    if (value === undefined) return []
    if (!Array.isArray(value)) throw malformed(this.#subject, `has no list '${name}'`)
    return value.slice(0, maxItems).map(read)
  }
}

/** Creates the error for a message that cannot be read. */
export const invalidMessage = (message: string): MusterError =>
  new MusterError('CLUSTER_MESSAGE', message, {
    status: 400,
    hint: 'the other agent may be running a different version',
  })

const malformed = (subject: string, problem: string): MusterError => invalidMessage(`${subject} ${problem}`)
