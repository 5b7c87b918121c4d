import t from 'tap'
import { serve } from './support/serve.js'
import { settingsWith } from './support/settings.js'

type Headers = Readonly<Record<string, string>>

/** The headers that Chrome adds to a page's requests to a trustworthy origin (HTTPS or localhost). */
const page = (site: string): Headers => ({
  'Sec-Fetch-Site': site,
  'Sec-Fetch-Mode': 'cors',
  'Sec-Fetch-Dest': 'empty',
})
/** The headers that identify a browser in a same-origin read over plain HTTP. */
const plainPage = {
  'User-Agent': 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 Chrome/140.0.0.0 Safari/537.36',
  'Accept-Language': 'en-GB,en;q=0.9',
}
const ok = 200
const foreignOrigin = /page of another origin/
const foreignHost = /may not access this agent as/

void t.test('browser requests are rejected for foreign host names and cross-origin writes', async t => {
  const { get, put } = await serve(t, {
    altDomain: 'corp.example',
    http: { ...settingsWith().http, allowedHosts: ['consul.example.com', '.wide.example'] },
  })
  await put('/v1/kv/k', 'v')
  t.equal((await get('/v1/kv/k?raw')).status, 200, 'the response is now cached')
  const cases: readonly (readonly ['GET' | 'PUT' | 'DELETE', string, Headers, typeof ok | RegExp])[] = [
    // Clients other than browsers, with any Host.
    ['PUT', 'evil.example:8500', {}, ok],
    ['GET', 'evil.example:8500', {}, ok],
    ['PUT', 'evil.example', { 'Sec-Fetch-Mode': 'cors', 'Accept-Language': '*', 'User-Agent': 'node' }, ok],
    ['PUT', 'evil.example', { 'User-Agent': 'Mozilla/5.0 (Windows NT; en-GB) WindowsPowerShell/5.1' }, ok],
    // Same-origin pages, and navigation by the user.
    ['PUT', 'localhost:8500', { Origin: 'http://localhost:8500' }, ok],
    ['PUT', '127.0.0.1:8500', { Origin: 'http://127.0.0.1:8500', ...page('same-origin') }, ok],
    ['GET', '[::1]:8500', page('none'), ok],
    // Cross-origin pages.
    ['PUT', '127.0.0.1:8500', { Origin: 'http://evil.example' }, foreignOrigin],
    ['DELETE', '127.0.0.1:8500', { Origin: 'null' }, foreignOrigin],
    ['PUT', 'localhost:8500', { Origin: 'http://localhost:3000' }, foreignOrigin],
    ['PUT', 'localhost:8500', page('cross-site'), foreignOrigin],
    ['PUT', 'localhost:8500', page('same-site'), foreignOrigin],
    ['GET', 'localhost:8500', { Origin: 'http://evil.example', ...page('cross-site') }, ok],
    // DNS rebinding: the page's host name resolves to the agent.
    ['GET', 'evil.example:8500', page('same-origin'), foreignHost],
    ['GET', 'evil.example:8500', plainPage, foreignHost],
    ['PUT', 'evil.example:8500', { Origin: 'http://evil.example:8500' }, foreignHost],
    ['GET', '127.0.0.1.evil.example', plainPage, foreignHost],
    ['GET', 'notconsul', plainPage, ok],
    ['GET', 'not-consul.example', plainPage, foreignHost],
    // The agent's DNS domains and allowed_hosts.
    ['GET', 'consul.service.consul:8500', plainPage, ok],
    ['GET', 'n1.node.corp.example', plainPage, ok],
    ['GET', 'Consul.Example.com.', plainPage, ok],
    ['GET', 'a.wide.example', plainPage, ok],
    ['GET', 'sub.consul.example.com', plainPage, foreignHost],
  ]
  for (const [method, host, headers, expected] of cases) {
    const reply = await get('/v1/kv/k?raw', {
      method,
      headers: { Host: host, ...headers },
      ...(method === 'PUT' && { body: 'v' }),
    })
    const found = expected === ok ? reply.status : reply.body
    t.match(found, expected, `${method} ${host} ${JSON.stringify(headers)}`)
    if (expected !== ok) t.match(reply, { status: 403, headers: { 'x-muster-hint': /http_config/ } })
    if (method === 'DELETE') t.equal((await get('/v1/kv/k?raw')).body, 'v', 'the key was not deleted')
  }
})

void t.test('a cross-origin browser write is accepted if Access-Control-Allow-Origin allows its origin', async t => {
  const origin = 'https://app.example'
  const statusFor = async (allowed: string, from: string): Promise<number> => {
    const { get } = await serve(t, {
      http: { ...settingsWith().http, responseHeaders: { 'access-control-allow-origin': allowed } },
    })
    const headers = { Host: 'agents.example', Origin: from, ...page('cross-site') }
    return (await get('/v1/kv/k', { method: 'PUT', body: 'v', headers })).status
  }
  t.equal(await statusFor(origin, origin), 200)
  t.equal(await statusFor('*', 'https://other.example'), 200)
  t.equal(await statusFor(origin, 'https://other.example'), 403)
})
