import t from 'tap'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { addToken } from '../../acl/store/requests.js'
import type { Reply } from '../support/ask.js'
import { registered } from '../support/registered.js'
import { expected, type Expected, type Told } from './expected.js'
import { allBut, only } from './holders.js'
import { ids, startWorld } from './world.js'

void t.test('the table of required permissions lists exactly the registered routes', async t => {
  t.strictSame(registered().toSorted(), Object.keys(expected).sort())
})

/** What is wrong with an answer; '' when nothing is. */
function fault({ status, body }: Reply, told: Told): string {
  const text = body.trim()
  const isAsTold =
    status === told.status
    && (told.body === undefined || (typeof told.body === 'string' ? text === told.body : told.body.test(text)))
    && told.hides?.test(text) !== true
  return isAsTold ? '' : `${status} ${text.slice(0, 300)}`
}

const notFound: Told = { status: 403, body: 'ACL not found' }

/** Everybody who asks, with the answer that they get; who is allowed comes last, since that may change things. */
const askers = ({ takes, gives = { status: 200 } }: Expected): readonly (readonly [string, Told])[] => {
  const strangers = (told: Told): readonly (readonly [string, Told])[] => [
    ['unknown', told],
    ['expired', told],
  ]
  switch (takes) {
    case 'nothing':
      return [...strangers(gives), ['none', gives]]
    case 'anybody':
      return [...strangers(notFound), ['none', gives]]
    case 'a token':
      return [...strangers(notFound), ['none', notFound], ['only', gives]]
    default:
      return [
        ...strangers(notFound),
        ['none', Object.values(takes)[0] ?? gives],
        ...Object.entries(takes).map(([right, told]) => [right, told] as const),
        ['only', gives],
      ]
  }
}

for (const [endpoint, requests] of Object.entries(expected)) {
  void t.test(`${endpoint} requires exactly the listed permissions`, async t => {
    const [method = '', path = ''] = endpoint.split(' ')
    for (const request of requests) {
      const world = await startWorld(t)
      const { ask = path, body, takes } = request
      const { secret: expired } = await addToken(world.catalog, { expirationTtl: milliseconds(3_600_000) })
      const secretOf = (who: string): string | Promise<string> =>
        who === 'unknown'
          ? ids.unknown
          : who === 'expired'
            ? expired
            : world.holder(who === 'only' ? only(typeof takes === 'string' ? [] : Object.keys(takes)) : allBut(who))
      for (const [who, told] of askers(request)) {
        const headers = {
          ...(who !== 'none' && { 'X-Consul-Token': await secretOf(who) }),
          // Node does not say by itself how long the body of a DELETE is.
          ...(method === 'DELETE' && body !== undefined && { 'Content-Length': JSON.stringify(body).length }),
        }
        const before = world.state()
        const reply = await world.get(ask, { method, body, headers })
        const what = `${method} ${ask} ${body === undefined ? '' : JSON.stringify(body)}`
        t.equal(
          // The answer to HEAD has no body.
          fault(reply, method === 'HEAD' ? { status: told.status } : told),
          '',
          `${what}, ${who === 'only' ? 'with nothing but the rights' : `lacking: ${who}`}`,
        )
        if (reply.status >= 400 && who !== 'only') t.equal(world.state(), before, `${what} changed nothing for ${who}`)
      }
    }
  })
}
