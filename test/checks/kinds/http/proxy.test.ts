import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import { connect, createServer, type Socket } from 'node:net'
import { createSecureContext } from 'node:tls'
import t, { type Test } from 'tap'
import { checkProxies, kinds, type RunContext } from '../../../../src/checks/index.js'
import { SecretValues } from '../../../../src/lib/text/secret-values.js'
import { listening } from '../../../support/listening.js'
import { testCa } from '../../../support/test-ca.js'
import { context } from '../../definition.js'

const root = testCa()
const tls = { context: () => createSecureContext({ ca: root.ca }), trustedCas: () => [], serverName: () => '' }
const credentials = `Basic ${btoa('me:open/sesame')}`

function check(url: string, proxy: string, options = {}, more: Partial<RunContext> = {}) {
  const secrets = new SecretValues()
  const env = { HTTP_PROXY: proxy, HTTPS_PROXY: proxy }
  const proxies = checkProxies({ enableProxyForChecks: true }, env, secrets, () => undefined)
  const request = { url, method: 'GET', header: {}, body: '', disableRedirects: false }
  return kinds.http.run(
    { type: 'http', ...request, interval: 10_000, timeout: 5000, tlsServerName: '', tlsSkipVerify: false, ...options },
    { ...context(4096, tls), proxies, secrets, ...more },
  )
}

const showCredentials: http.RequestListener = ({ headers }, response) =>
  response.end(`${headers.host ?? ''} got ${headers['proxy-authorization'] ?? 'no credentials'}`)

/** Redirects to the URL in `?to=`, and tunnels to a server for partner.test. */
async function startProxy(t: Test, server: http.Server) {
  const partner = await listening(t, https.createServer(root.sign('partner.test'), showCredentials))
  const seen: string[] = []
  server.on('request', (request: http.IncomingMessage, response: http.ServerResponse) => {
    seen.push(`${request.url ?? ''} ${request.headers['proxy-authorization'] ?? ''}`)
    const location = request.url?.split('?to=')[1]
    if (location === undefined) showCredentials(request, response)
    else response.writeHead(302, { location }).end()
  })
  server.on('connect', ({ url = '', headers }: http.IncomingMessage, socket: Socket) => {
    seen.push(url)
    socket.on('error', () => undefined)
    if (headers['proxy-authorization'] !== credentials) return void socket.end('HTTP/1.1 407 Login Required\r\n\r\n')
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    socket.pipe(connect(partner, '127.0.0.1').on('error', () => undefined)).pipe(socket)
  })
  const address = `127.0.0.1:${await listening(t, server)}`
  return { address, withLogin: `me:open%2Fsesame@${address}`, seen }
}

void t.test('an HTTP check sends its URL to the proxy, and the output shows no credentials', async t => {
  const { withLogin, seen } = await startProxy(t, http.createServer())
  t.strictSame(await check('http://partner.test/a?b', withLogin), {
    status: 'passing',
    output: 'HTTP GET http://partner.test/a?b: 200 OK Output: partner.test got Basic <hidden>',
  })
  t.strictSame(seen, [`http://partner.test/a?b ${credentials}`])
  t.match(await check('http://partner.test/', 'me:open%2Fsesame@127.0.0.1:1'), {
    status: 'critical',
    output: /test\/: proxy 127.0.0.1:1: connect: connection refused$/,
  })
})

void t.test('an HTTPS check verifies its target through a tunnel', async t => {
  const { address, withLogin, seen } = await startProxy(t, http.createServer())
  t.match(await check('https://partner.test/', withLogin), { status: 'passing', output: /test got no credentials$/ })
  t.match(await check('https://other.test:8443/', withLogin), { status: 'critical', output: /does not match/ })
  t.strictSame(seen, ['partner.test:443', 'other.test:8443'])
  t.match(await check('https://partner.test/', address, { expect: { status: ['4xx'] } }), {
    status: 'critical',
    output: `proxy ${address}: 407 Login Required`,
  })
})

void t.test('a proxy with an https URL is verified, even with tls_skip_verify', async t => {
  const trusted = await startProxy(t, https.createServer(root.sign('127.0.0.1')))
  const unknown = await startProxy(t, https.createServer(testCa().sign('127.0.0.1')))
  for (const url of ['http://partner.test/', 'https://partner.test/']) {
    t.match(await check(url, `https://${trusted.withLogin}`), { status: 'passing' })
    t.match(await check(url, `https://${unknown.withLogin}`, { tlsSkipVerify: true }), { status: 'critical' })
  }
  t.strictSame(unknown.seen, [])
})

void t.test('each redirect chooses its own route, and the credentials stay with the proxy', async t => {
  const { withLogin, seen } = await startProxy(t, http.createServer())
  const local = await listening(t, http.createServer(showCredentials))
  for (const to of [`http://127.0.0.1:${local}/`, 'https://partner.test/'])
    t.match(await check(`http://partner.test/?to=${to}`, withLogin), { status: 'passing', output: /no credentials$/ })
  t.equal(seen.length, 3)
})

void t.test("a container's check does not use the proxy", async t => {
  const { withLogin, seen } = await startProxy(t, http.createServer())
  // A name with an empty label is rejected without a query.
  t.match(await check('http://a..test/', withLogin, {}, { isContainerCheck: true }), { output: /no such host/ })
  t.strictSame(seen, [])
})

void t.test('a check that times out closes its connection to the proxy', async t => {
  for (const reply of ['', 'HTTP/1.1 200 OK\r\n\r\n']) {
    const server = createServer(socket => socket.once('data', () => socket.write(reply)))
    const closed = once(server, 'connection').then(([socket]) => once(socket as Socket, 'close'))
    const proxy = `127.0.0.1:${await listening(t, server)}`
    t.match(await check('https://partner.test/', proxy, { timeout: 200 }), { output: /timed out/ })
    await closed
  }
})

void t.test('variables that are unused or unusable cause a warning', async t => {
  const warnings = (enableProxyForChecks: boolean, env: Record<string, string>): string => {
    const messages: string[] = []
    const proxies = checkProxies({ enableProxyForChecks }, env, new SecretValues(), message => messages.push(message))
    t.equal(proxies !== undefined, enableProxyForChecks)
    return messages.join()
  }
  t.match(warnings(false, { https_proxy: 'a:1' }), /^HTTP checks ignore https_proxy; set enable_proxy_for_checks/)
  t.match(warnings(true, { HTTP_PROXY: 'socks5://a' }), /HTTP_PROXY is not an http or https URL/)
  t.equal(warnings(false, { NO_PROXY: '*' }) + warnings(true, { HTTP_PROXY: 'a:1' }), '')
})
