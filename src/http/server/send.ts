import { constants, createGzip, gzip } from 'node:zlib'
import { promisify } from 'node:util'
import { endInOneWrite } from '../../lib/http/end-in-one-write.js'
import type { AbortSignalLike } from '../../lib/async/light-signal.js'
import { gzipType, text, type ApiResponse } from '../response/api-response.js'
import type { HeaderList } from '../header-list.js'
import { acceptsGzip, minGzipBytes, type SerializedBody, type PreparedBody } from '../response/prepared-body.js'
import { layoutJson } from '../response/json-layout.js'
import { endAfterUpload, isUploading } from '../../lib/http/end-after-upload.js'
import type { UnreadResponses } from '../response/unread-responses.js'
import { noBody } from './exchange.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'

/** A fully buffered response, ready for the client. */
export interface CompleteResponse {
  readonly status: number
  readonly headers: HeaderList
  readonly bytes: Buffer
}

/** `common` holds the headers that every response carries. */
export interface SendOptions {
  readonly common: HeaderList
  readonly pretty: boolean
  readonly closeConnection: boolean
  readonly abortSignal: () => AbortSignalLike
  readonly unread: UnreadResponses
}

/**
 * Writes a response. Returns undefined if it was written synchronously, or a promise if it must be compressed first.
 */
export function send(
  request: ServedRequest,
  response: ServedResponse,
  result: ApiResponse,
  options: SendOptions,
): Promise<void> | undefined {
  const common = options.closeConnection ? [...options.common, 'Connection', 'close'] : options.common
  const useGzip = acceptsGzip(request.headers['accept-encoding'])
  if (result.kind === 'stream') {
    stream(response, result, {
      headers: [...common, ...result.headers],
      useGzip: useGzip && result.type !== gzipType,
      abortSignal: options.abortSignal(),
    })
    return undefined
  }
  const flat = flatten(result, options.pretty)
  const content = result.kind === 'prepared' ? result.body : flat.bytes
  const fits = options.unread.fits(content, flat.bytes.length)
  const complete = fits
    ? finalizeResponse(result, flat, common, useGzip)
    : finalizeResponse(bufferFullResponse, flatten(bufferFullResponse, false), common, false)
  if (!(complete instanceof Promise)) writeIfOpen(response, complete)
  if (fits) options.unread.track(response, content, flat.bytes.length)
  if (!(complete instanceof Promise)) return undefined
  return complete.then(compressed => {
    writeIfOpen(response, compressed)
  })
}

function writeIfOpen(response: ServedResponse, { status, headers, bytes }: CompleteResponse): void {
  if (!response.destroyed && !response.headersSent) writeComplete(response, status, headers, bytes)
}

/**
 * Adds all headers to a non-streaming response, and compresses it if the client accepts gzip and it is large enough.
 * @param flat the result of {@link flatten}
 * @param common headers that precede the response's own
 */
function finalizeResponse(
  response: ApiResponse,
  { status, bytes, type, headers }: FlatResponse,
  common: HeaderList,
  useGzip: boolean,
): CompleteResponse | Promise<CompleteResponse> {
  const typed = [...common, ...headers]
  if (type !== '') typed.push('Content-Type', type)
  if (response.kind === 'bytes' || bytes.length < minGzipBytes || type === '' || !useGzip) {
    typed.push('Content-Length', String(bytes.length))
    return { status, headers: typed, bytes }
  }
  const compressing = response.kind === 'prepared' ? response.body.compress() : gzipBuffer(bytes)
  return compressing.then(compressed => ({
    status,
    headers: withContentLength([...typed, 'Content-Encoding', 'gzip'], compressed),
    bytes: compressed,
  }))
}

/** A response with its body as bytes. */
export type FlatResponse = Required<Omit<SerializedBody, 'leftOut'>>

const bufferFullResponse = text('too many large responses are waiting for slow clients; try again', 503, [
  'Retry-After',
  '1',
])

/** Serializes a response, without the common headers. A stream yields an empty body. */
export function flatten(response: ApiResponse, pretty: boolean): FlatResponse {
  switch (response.kind) {
    case 'prepared': {
      const { status, type, bytes, headers } = response.body.built
      return {
        status,
        type,
        bytes,
        headers: headers === undefined ? response.headers : [...headers, ...response.headers],
      }
    }
    case 'text':
      return {
        status: response.status,
        type: response.type,
        bytes: Buffer.from(response.text),
        headers: response.headers,
      }
    case 'json':
      return {
        status: response.status,
        type: 'application/json',
        bytes: jsonBytes(response.value, pretty),
        headers: response.headers,
      }
    case 'bytes':
      return response
    case 'empty':
      return { status: response.status, type: '', bytes: noBody, headers: response.headers }
    case 'stream':
      return { status: 200, type: response.type, bytes: noBody, headers: response.headers }
  }
}

/** The response body of nearly every write. */
const success = Buffer.from('true')

function jsonBytes(value: unknown, pretty: boolean): Buffer {
  const compact = value === true ? success : Buffer.from(JSON.stringify(value))
  return pretty ? layoutJson(compact) : compact
}

const gzipBuffer = promisify(gzip)

/** Returns the full header list of a prepared response; the gzip variant if `compressed` is given. */
export function preparedHeaders(body: PreparedBody, headers: HeaderList, compressed?: Buffer): HeaderList {
  const { built } = body
  const typed = built.type === '' ? headers : [...headers, 'Content-Type', built.type]
  return compressed === undefined
    ? withContentLength(typed, built.bytes)
    : withContentLength([...typed, 'Content-Encoding', 'gzip'], compressed)
}

export function writeComplete(response: ServedResponse, status: number, headers: HeaderList, bytes: Buffer): void {
  response.writeHead(status, headers as string[])
  if (status >= 400 && isUploading(response)) {
    response.write(bytes)
    endAfterUpload(response)
  } else endInOneWrite(response, bytes)
}

function stream(
  response: ServedResponse,
  result: Extract<ApiResponse, { kind: 'stream' }>,
  {
    headers,
    useGzip,
    abortSignal,
  }: { readonly headers: HeaderList; readonly useGzip: boolean; readonly abortSignal: AbortSignalLike },
): void {
  const typed = [...headers, 'Content-Type', result.type]
  response.writeHead(200, useGzip ? [...typed, 'Content-Encoding', 'gzip'] : typed)
  // Send the headers now, since the first line may be a long time coming.
  response.flushHeaders()
  if (!useGzip) {
    result.start(response, abortSignal)
    return
  }
  // Flush after each write: otherwise lines would stay in the compressor's buffer.
  const compressor = createGzip({ flush: constants.Z_SYNC_FLUSH })
  compressor.pipe(response)
  compressor.on('error', () => {
    response.destroy()
  })
  result.start(compressor, abortSignal)
}

const withContentLength = (headers: HeaderList, bytes: Buffer): HeaderList => [
  ...headers,
  'Content-Length',
  String(bytes.length),
]
