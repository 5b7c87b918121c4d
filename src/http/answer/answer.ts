import type { Writable } from 'node:stream'
import type { EndSignal } from '../../common/end-signal.js'
import type { HeaderList } from '../header-list.js'
import { PreparedBody, type Built } from './prepared-body.js'

/** What a handler answers with; how it travels (pretty, gzip, common headers) is decided by {@link send}. */
export type Answer =
  | { readonly kind: 'json'; readonly value: unknown; readonly status: number; readonly headers: HeaderList }
  | {
      readonly kind: 'text'
      readonly text: string
      readonly type: string
      readonly status: number
      readonly headers: HeaderList
    }
  | { readonly kind: 'empty'; readonly status: number; readonly headers: HeaderList }
  /** Sent as they are, never compressed on the way. */
  | {
      readonly kind: 'bytes'
      readonly bytes: Buffer
      readonly type: string
      readonly status: number
      readonly headers: HeaderList
    }
  | { readonly kind: 'prepared'; readonly body: PreparedBody; readonly headers: HeaderList }
  | {
      readonly kind: 'stream'
      readonly type: string
      readonly headers: HeaderList
      readonly start: (sink: Writable, gone: EndSignal) => void
    }

const plainText = 'text/plain; charset=utf-8'

/** A JSON answer. */
export const json = (value: unknown, status = 200, headers: HeaderList = []): Answer => ({
  kind: 'json',
  value,
  status,
  headers,
})

/** A plain text answer. */
export const text = (body: string, status = 200, headers: HeaderList = [], type = plainText): Answer => ({
  kind: 'text',
  text: body,
  type,
  status,
  headers,
})

/** A body that was serialized for this request alone. */
export const builtAnswer = (built: Built, headers: HeaderList = []): Answer => ({
  kind: 'prepared',
  body: new PreparedBody(built, { index: 0 }, 0),
  headers,
})

/** No body and no Content-Type. */
export const empty = (status = 200, headers: HeaderList = []): Answer => ({ kind: 'empty', status, headers })

const hintHeader = 'X-Muster-Hint'
/** A hint may quote the request, and HTTP clients reject responses with more than 16 KiB of headers. */
const maxHintLength = 8192

/** Says what would help; muster's own header. */
export const hintHeaders = (hint: string | undefined): HeaderList =>
  hint === undefined ? [] : [hintHeader, headerText(hint.slice(0, maxHintLength))]

/** Whether headers say what would help the one who asked, by their token: nobody else may be given them. */
export const areForOne = (headers: HeaderList): boolean => headers.includes(hintHeader)

/** A header value that node accepts whatever it was made from: characters outside printable ASCII become `?`. */
export const headerText = (value: string): string => value.replace(/[^\x20-\x7e]/g, '?')
