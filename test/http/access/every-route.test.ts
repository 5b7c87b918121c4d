import t from 'tap'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { addToken } from '../../acl/store/requests.js'
import type { Reply } from '../support/send-request.js'
import { registered } from '../support/registered.js'
import { expected, type Expected, type ExpectedReply } from './expected.js'
import { allBut, only } from './holders.js'
import { ids, startWorld } from './world.js'

void t.test("the tests' table of required ACL permissions lists exactly the registered HTTP routes", async t => {
  t.strictSame(registered().toSorted(), Object.keys(expected).sort())
})

/** What is wrong with an answer; '' when nothing is. */
function mismatch({ status, body }: Reply, expectedReply: ExpectedReply): string {
  const text = body.trim()
  const isAsExpected =
    status === expectedReply.status
    && (expectedReply.body === undefined
      || (typeof expectedReply.body === 'string' ? text === expectedReply.body : expectedReply.body.test(text)))
    && expectedReply.hides?.test(text) !== true
  return isAsExpected ? '' : `${status} ${text.slice(0, 300)}`
}

const notFound: ExpectedReply = { status: 403, body: 'ACL not found' }

/** Everybody who asks, with the answer that they get; who is allowed comes last, since that may change things. */
const callers = ({
  requires,
  whenAllowed = { status: 200 },
}: Expected): readonly (readonly [string, ExpectedReply])[] => {
  const strangers = (expectedReply: ExpectedReply): readonly (readonly [string, ExpectedReply])[] => [
    ['unknown', expectedReply],
    ['expired', expectedReply],
  ]
  switch (requires) {
    case 'nothing':
      return [...strangers(whenAllowed), ['none', whenAllowed]]
    case 'anybody':
      return [...strangers(notFound), ['none', whenAllowed]]
    case 'a token':
      return [...strangers(notFound), ['none', notFound], ['only', whenAllowed]]
    default:
      return [
        ...strangers(notFound),
        ['none', Object.values(requires)[0] ?? whenAllowed],
        ...Object.entries(requires).map(([right, expectedReply]) => [right, expectedReply] as const),
        ['only', whenAllowed],
      ]
  }
}

for (const [endpoint, requests] of Object.entries(expected)) {
  void t.test(`${endpoint} requires exactly its expected ACL permissions`, async t => {
    const [method = '', path = ''] = endpoint.split(' ')
    for (const request of requests) {
      const world = await startWorld(t)
      const { target = path, body, requires } = request
      const { secret: expired } = await addToken(world.catalog, { expirationTtl: milliseconds(3_600_000) })
      const secretOf = (who: string): string | Promise<string> =>
        who === 'unknown'
          ? ids.unknown
          : who === 'expired'
            ? expired
            : world.holder(
                who === 'only' ? only(typeof requires === 'string' ? [] : Object.keys(requires)) : allBut(who),
              )
      for (const [who, expectedReply] of callers(request)) {
        const headers = {
          ...(who !== 'none' && { 'X-Consul-Token': await secretOf(who) }),
          // Node does not say by itself how long the body of a DELETE is.
          ...(method === 'DELETE' && body !== undefined && { 'Content-Length': JSON.stringify(body).length }),
        }
        const before = world.state()
        const reply = await world.get(target, { method, body, headers })
        const what = `${method} ${target} ${body === undefined ? '' : JSON.stringify(body)}`
        t.equal(
          // The answer to HEAD has no body.
          mismatch(reply, method === 'HEAD' ? { status: expectedReply.status } : expectedReply),
          '',
          `${what}, ${who === 'only' ? 'with nothing but the rights' : `lacking: ${who}`}`,
        )
        if (reply.status >= 400 && who !== 'only') t.equal(world.state(), before, `${what} changed nothing for ${who}`)
      }
    }
  })
}
