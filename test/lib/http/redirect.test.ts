import t from 'tap'
import { afterRedirect, target, type Hop } from '../../../src/lib/http/redirect.js'

const secrets = {
  'authorization': 'a',
  'cookie': 'b',
  'proxy-authorization': 'c',
  'x-consul-token': 'd',
  'x-api-key': 'e',
  'subscription-key': 'g',
  'x-sig': 'h',
}
const headers = { ...secrets, 'x-kept': 'f', 'host': 'named', 'content-type': 'text/x', 'content-length': '4' }
const post: Hop = { url: target('http://me:pw@a.test:9102/old'), method: 'POST', headers, body: 'data' }
const get: Hop = { ...post, method: 'GET', body: '' }

const names = (hop: Hop | undefined): string[] | undefined => hop && Object.keys(hop.headers)

void t.test("an HTTP redirect's status and origin decide the next request's method, body and headers", t => {
  const all = Object.keys(headers)
  const described = ['content-type', 'content-length']
  for (const [hop, status, location, href, method, body, expected] of [
    [post, 307, '/new', 'http://me:pw@a.test:9102/new', 'POST', 'data', all],
    [
      post,
      308,
      'http://a.test:9102/new',
      'http://a.test:9102/new',
      'POST',
      'data',
      all.filter(name => name !== 'host'),
    ],
    [post, 302, '/new', 'http://me:pw@a.test:9102/new', 'GET', '', all.filter(name => !described.includes(name))],
    [post, 301, 'http://a.test:9103/', 'http://a.test:9103/', 'GET', '', ['x-kept']],
    [post, 303, 'https://a.test:9102/', 'https://a.test:9102/', 'GET', '', ['x-kept']],
    [get, 307, 'http://a.test:9103/', 'http://a.test:9103/', 'GET', '', ['x-kept', ...described]],
    [get, 302, '//b.test/', 'http://b.test/', 'GET', '', ['x-kept']],
    [
      { ...get, method: 'HEAD' },
      302,
      '/new',
      'http://me:pw@a.test:9102/new',
      'HEAD',
      '',
      all.filter(name => !described.includes(name)),
    ],
  ] as const) {
    const next = afterRedirect(hop, status, location)
    t.strictSame(
      [next?.url.url.href, next?.method, next?.body, names(next)],
      [href, method, body, expected],
      `${hop.method} ${status} ${location}`,
    )
  }
  t.end()
})

void t.test('a 307 or 308 redirect to another origin is not followed with a body or an unsafe method', t => {
  for (const hop of [post, { ...get, method: 'DELETE' }, { ...get, body: 'data' }]) {
    for (const status of [307, 308])
      t.equal(afterRedirect(hop, status, 'http://a.test:9103/'), undefined, `${hop.method} ${status}`)
  }
  t.end()
})

void t.test('secret headers are not restored when a redirect returns to the first origin', t => {
  const away = afterRedirect(get, 302, 'http://b.test/')
  const back = away && afterRedirect(away, 302, 'http://a.test:9102/')
  t.strictSame(names(back), ['x-kept'])
  t.end()
})

void t.test('an HTTP redirect is followed only with a 3xx redirect status and a valid Location header', t => {
  t.equal(afterRedirect(get, 302, undefined), undefined)
  for (const status of [200, 300, 304, 305, 404]) t.equal(afterRedirect(get, status, '/new'), undefined, String(status))
  t.throws(() => afterRedirect(get, 302, 'ftp://x/'), { message: 'unsupported protocol scheme "ftp"' })
  t.throws(() => afterRedirect(get, 302, 'http://'), { message: '"http://" is not a URL' })
  t.end()
})

void t.test('the error for an invalid URL masks its password', async t => {
  t.throws(() => target('http://me:hunter2@a.test:port/'), { message: /^(?!.*hunter2).*a\.test.* is not a URL/ })
})
