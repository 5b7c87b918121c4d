import { MusterError } from '../../lib/errors.js'
import { DecodeError, Mismatch } from '../../lib/json/decode-error.js'
import { decode, list, withDefault, withEncoder, type Decoder } from '../../lib/json/decoders.js'
import { isPrintable, printable } from '../../lib/text/printable.js'

/*
 * The decoders that messages between agents need besides the general ones.
 */

const maxTextLength = 512

/** Shortens and escapes an explanation, so that {@link text} accepts it. */
export const asMessageText = (explanation: string): string => printable(explanation).slice(0, maxTextLength)

/** A short string. It has no control characters, since it is displayed, logged and compared verbatim. */
export function text(value: unknown): string {
  if (typeof value !== 'string' || value.length > maxTextLength) throw new Mismatch('a short string', value)
  if (!isPrintable(value)) throw new DecodeError(` has control characters: ${JSON.stringify(value.slice(0, 100))}`)
  return value
}

export const base64 = (maxBytes: number): Decoder<Buffer> =>
  withEncoder<Buffer>(
    value => {
      if (typeof value === 'string' && value.length <= (maxBytes * 4) / 3 + 4) return Buffer.from(value, 'base64')
      throw new Mismatch(`base64 of at most ${maxBytes} bytes`, value)
    },
    bytes => bytes.toString('base64'),
  )

/** The first `maxItems` items of a list. A missing list is empty. */
export const items = <Item>(item: Decoder<Item>, maxItems: number): Decoder<readonly Item[]> =>
  withDefault(list(item, maxItems), [])

/** A field whose presence is all that matters. */
export const marker: Decoder<true | undefined> = value => (value === undefined ? undefined : true)

/** A request without fields. */
export const noFields: Decoder<object> = () => ({})

/** A response that only reports success. */
export const done: Decoder<void> = withEncoder<void>(
  () => undefined,
  () => ({}),
)

/** @throws MusterError CLUSTER_MESSAGE */
export const readMessage = <Value>(subject: string, decoder: Decoder<Value>, value: unknown): Value =>
  decode(decoder, value, ({ where, message }) => invalidMessage(printable(`${subject}: ${where || 'it'}${message}`)))

/** Creates the error for a message that cannot be read. */
export const invalidMessage = (message: string): MusterError =>
  new MusterError('CLUSTER_MESSAGE', message, {
    status: 400,
    hint: 'the other agent may be running a different version',
  })
