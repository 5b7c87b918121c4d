import type { Writable } from 'node:stream'
import type { AbortSignalLike } from '../../lib/async/light-signal.js'
import type { HeaderList } from '../header-list.js'
import { PreparedBody, type SerializedBody } from './prepared-body.js'

/** A handler's response. {@link send} applies the encoding: pretty printing, gzip and common headers. */
export type ApiResponse =
  | { readonly kind: 'json'; readonly value: unknown; readonly status: number; readonly headers: HeaderList }
  | {
      readonly kind: 'text'
      readonly text: string
      readonly type: string
      readonly status: number
      readonly headers: HeaderList
    }
  | { readonly kind: 'empty'; readonly status: number; readonly headers: HeaderList }
  /** Sent unchanged and never compressed. */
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
      readonly start: (sink: Writable, abortSignal: AbortSignalLike) => void
    }

export const plainText = 'text/plain; charset=utf-8'
/** A stream of this type is not compressed again. */
export const gzipType = 'application/x-gzip'

export const json = (value: unknown, status = 200, headers: HeaderList = []): ApiResponse => ({
  kind: 'json',
  value,
  status,
  headers,
})

export const text = (body: string, status = 200, headers: HeaderList = [], type = plainText): ApiResponse => ({
  kind: 'text',
  text: body,
  type,
  status,
  headers,
})

/** A response whose body was serialized for this request only. */
export const builtResponse = (built: SerializedBody, headers: HeaderList = []): ApiResponse => ({
  kind: 'prepared',
  body: new PreparedBody(built, { index: 0 }, 0),
  headers,
})

/** No body and no Content-Type. */
export const empty = (status = 200, headers: HeaderList = []): ApiResponse => ({ kind: 'empty', status, headers })

const hintHeader = 'X-Muster-Hint'
/** A hint may quote the request, and HTTP clients reject responses with more than 16 KiB of headers. */
const maxHintLength = 8192

/** Returns muster's own header with a hint on how to fix the request. */
export const hintHeaders = (hint: string | undefined): HeaderList =>
  hint === undefined ? [] : [hintHeader, headerText(hint.slice(0, maxHintLength))]

/** Whether the headers contain a hint. Hints are specific to the caller's token, so the response must not be shared. */
export const isCallerSpecific = (headers: HeaderList): boolean => headers.includes(hintHeader)

/** Returns a header value that Node.js accepts: characters outside printable ASCII become `?`. */
export const headerText = (value: string): string => value.replace(/[^\x20-\x7e]/g, '?')
