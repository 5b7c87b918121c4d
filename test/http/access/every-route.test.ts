import t from 'tap'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { addToken } from '../../acl/store/requests.js'
import type { Reply } from '../support/send-request.js'
import { registered } from '../support/registered.js'
import { expected, type Expected, type ExpectedReply } from './expected.js'
import { allBut, only } from './holders.js'
import { ids, startWorld } from './world.js'

void t.test('the ACL tests list the required permissions of every registered HTTP route', async t => {
  t.strictSame(registered().toSorted(), Object.keys(expected).sort())
})

/** Returns the status and body of an unexpected response, or '' if the response is as expected. */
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

/** Each kind of caller and its expected response. The allowed caller is last, since its request may change state. */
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

/** Summarizes the permissions that a route's requests require, for the test title. */
function accessSummary(requests: readonly Expected[]): string {
  const required = requests.flatMap(({ requires }) => (typeof requires === 'string' ? [] : Object.keys(requires)))
  const permissions = [...new Set(required.join(' ').match(/\w+:\w+/g) ?? [])]
  return permissions.length === 0 ? 'requires no ACL permission' : `enforces ACLs for ${permissions.join(', ')}`
}

for (const [endpoint, requests] of Object.entries(expected)) {
  void t.test(`${endpoint} ${accessSummary(requests)}`, async t => {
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
          // Node.js sets no Content-Length for the body of a DELETE.
          ...(method === 'DELETE' && body !== undefined && { 'Content-Length': JSON.stringify(body).length }),
        }
        const before = world.state()
        const reply = await world.get(target, { method, body, headers })
        const what = `${method} ${target} ${body === undefined ? '' : JSON.stringify(body)}`
        t.equal(
          // The response to HEAD has no body.
          mismatch(reply, method === 'HEAD' ? { status: expectedReply.status } : expectedReply),
          '',
          `${what}, ${who === 'only' ? 'with only the required permissions' : `lacking: ${who}`}`,
        )
        if (reply.status >= 400 && who !== 'only') t.equal(world.state(), before, `${what} changed nothing for ${who}`)
      }
    }
  })
}
