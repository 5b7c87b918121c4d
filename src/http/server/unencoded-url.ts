import { rawResponse } from '../../lib/http/reject-connection.js'

/** What Node.js adds to the error of a request that it cannot parse. */
export interface ParseError extends NodeJS.ErrnoException {
  readonly rawPacket?: Buffer
  readonly bytesParsed?: number
}

/** Enough for a few characters. The rest of the URL is not repeated, because it may contain a token. */
const maxBytes = 24

/** Returns the response to a URL with bytes beyond ASCII, or undefined if the error has another cause. */
export function unencodedUrlResponse({ code, rawPacket, bytesParsed = 0 }: ParseError): string | undefined {
  const rest = rawPacket?.toString('latin1', bytesParsed, bytesParsed + maxBytes) ?? ''
  const [found] = /^[\x80-\xff]+/.exec(rest) ?? []
  if (code !== 'HPE_INVALID_URL' || found === undefined) return undefined
  const bytes = Buffer.from(found, 'latin1')
  const encoded = bytes.toString('hex').toUpperCase().replace(/../g, '%$&')
  return rawResponse(
    '400 Bad Request',
    `The URL contains ${JSON.stringify(bytes.toString())}, which is not ASCII. Percent-encode it as ${encoded}, and likewise any other such character.`,
  )
}
