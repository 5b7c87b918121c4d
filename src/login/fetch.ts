import { STATUS_CODES } from 'node:http'
import { seconds } from '../common/duration.js'
import { errorCode, errorMessage } from '../common/errors.js'
import { limitedSignal } from '../common/limited-signal.js'
import { trustAnchors } from '../common/pem-certificates.js'
import { noAnswer } from './refusals.js'

/** A question to somebody who knows identities. */
export interface Question {
  readonly url: string
  /** Who may answer, as certificates in PEM; '' for those whom the machine trusts. */
  readonly caCert: string
  /** What to send, as JSON; left out for a GET. */
  readonly body?: unknown
  /** What to show who is asking; left out where nobody needs to know. */
  readonly bearer?: string
}

/** What came back, whatever its status. */
export interface Reply {
  readonly status: number
  /** `404 Not Found` */
  readonly statusLine: string
  readonly text: string
}

/**
 * Asks others, over HTTP or HTTPS.
 * @throws MusterError ACL_LOGIN_UNANSWERED when nobody answers, in time and in few enough bytes
 */
export type Ask = (question: Question, closing: AbortSignal) => Promise<Reply>

/** How long an answer may take as a whole: somebody waits for their login. */
const timeout = seconds(10)
/** Largest answer in bytes. Key sets of real providers have some ten thousand. */
const maxReplyBytes = 1024 * 1024

/** Asks over real sockets, each time over a new one: logins are rare, and certificates may have changed. */
export const ask: Ask = async ({ url, caCert, body, bearer }, closing) => {
  const { Agent, request } = await import('../common/http-client.js')
  const agent = new Agent({ connect: caCert === '' ? {} : { ca: trustAnchors(caCert) } })
  const limit = limitedSignal(closing, timeout)
  try {
    const response = await request(url, {
      method: body === undefined ? 'GET' : 'POST',
      headers: {
        accept: 'application/json',
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(bearer !== undefined && { authorization: `Bearer ${bearer}` }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
      dispatcher: agent,
      signal: limit.signal,
    })
    const status = response.statusCode
    const statusLine = `${status} ${STATUS_CODES[status] ?? ''}`.trimEnd()
    return { status, statusLine, text: await readText(response.body) }
  } catch (error) {
    if (limit.signal.aborted && !closing.aborted) throw noAnswer(`no answer within ${timeout / 1000} s`, error)
    throw noAnswer(reasonOf(error), error)
  } finally {
    limit.release()
    await agent.destroy()
  }
}

async function readText(body: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of body) {
    size += chunk.length
    if (size > maxReplyBytes) throw noAnswer(`the response is larger than ${maxReplyBytes} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString('utf8')
}

/** Node says of failed connections only their code. */
function reasonOf(error: unknown): string {
  const message = errorMessage(error)
  return message === '' ? (errorCode(error) ?? 'the connection failed') : message
}
