import { X509Certificate } from 'node:crypto'
import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { text } from 'node:stream/consumers'

/** Connection options that the global `fetch` lacks. */
export type Transport = { readonly ca: string } | { readonly socketPath: string }

interface Init {
  readonly method: string
  readonly headers: Headers
  readonly signal: AbortSignal
  readonly body: string | Uint8Array | undefined
}

/**
 * The certificates of a PEM bundle. Node.js would silently ignore those after a damaged one.
 * @throws TypeError if there is none, or one is damaged
 */
export function checkedBundle(pem: string): string {
  const blocks = pem.split(/(?=-----BEGIN )/).filter(block => block.includes('CERTIFICATE-----'))
  if (blocks.length === 0) throw new TypeError('"ca" must be the text of PEM certificates')
  const certificates = blocks.map((block, i) => {
    try {
      return new X509Certificate(block).toString()
    } catch (cause) {
      throw new TypeError(`certificate ${i + 1} of "ca" is incomplete or damaged`, { cause })
    }
  })
  return certificates.join('')
}

/** `fetch` with other trusted CAs, or over a Unix socket. Does not follow redirects. */
export async function fetchWith(
  url: URL,
  { method, headers, signal, body }: Init,
  transport: Transport,
): Promise<Response> {
  const { request } = url.protocol === 'https:' ? https : http
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = { method, headers: Object.fromEntries(headers), signal, ...transport, allowPartialTrustChain: true }
    request(url, options, resolve).on('error', reject).end(body)
  })
  return new Response((await text(response)) || null, {
    status: response.statusCode ?? 500,
    headers: Object.entries(response.headers).map(([name, value]): [string, string] => [name, String(value)]),
  })
}
