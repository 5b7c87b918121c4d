import { createServer, type IncomingMessage, type RequestListener } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { createServer as createTcpServer } from 'node:net'
import t from 'tap'
import { kinds, type CheckResult } from '../../../../src/checks/index.js'
import { testCertificate } from '../../../support/certificate.js'
import { listening } from '../../../support/listening.js'
import { context, plainTls } from '../../definition.js'

type Options = Parameters<typeof kinds.http.run>[0]

const options = (url: string, overrides: Partial<Options> = {}): Options => ({
  type: 'http',
  url,
  method: 'GET',
  header: {},
  body: '',
  disableRedirects: false,
  tlsServerName: '',
  tlsSkipVerify: false,
  interval: 10_000,
  timeout: 5000,
  ...overrides,
})

const check = (url: string, overrides: Partial<Options> = {}, outputMaxSize = 4096): Promise<CheckResult> =>
  kinds.http.run(options(url, overrides), context(outputMaxSize))

const serve = (t: Parameters<typeof listening>[0], listener: RequestListener): Promise<number> =>
  listening(t, createServer(listener))

void t.test('an HTTP check maps the status code to a check status and reports the body', async t => {
  const port = await serve(t, (request, response) => {
    response.writeHead(Number((request.url ?? '').slice(1)))
    response.end('the body')
  })
  for (const [code, status, phrase] of [
    [200, 'passing', 'OK'],
    [299, 'passing', 'unknown'],
    [429, 'warning', 'Too Many Requests'],
    [404, 'critical', 'Not Found'],
    [503, 'critical', 'Service Unavailable'],
    [304, 'critical', 'Not Modified'],
    [302, 'critical', 'Found'],
  ] as const) {
    const body = code === 304 ? '' : 'the body'
    t.strictSame(await check(`http://127.0.0.1:${port}/${code}`), {
      status,
      output: `HTTP GET http://127.0.0.1:${port}/${code}: ${code} ${phrase} Output: ${body}`,
    })
  }
})

void t.test('an HTTP check sends the configured method, headers, body and URL credentials', async t => {
  const seen: (IncomingMessage & { text?: string })[] = []
  const port = await serve(t, (request: IncomingMessage & { text?: string }, response) => {
    seen.push(request)
    request.text = ''
    request.on('data', chunk => {
      request.text += String(chunk)
    })
    request.on('end', () => {
      response.end()
    })
  })
  await check(`http://127.0.0.1:${port}/a?b=c`)
  await check(`http://127.0.0.1:${port}/`, {
    method: 'POST',
    body: 'pïng',
    header: { 'Host': ['other.test'], 'X-Many': ['1', '2'], 'USER-AGENT': ['mine'], 'Accept': ['a/b'], 'X-None': [] },
  })
  await check(`http://me:secret@127.0.0.1:${port}/`, { body: 'x' })
  const [plain, rich, auth] = seen
  t.matchStrict(plain, {
    method: 'GET',
    url: '/a?b=c',
    text: '',
    headers: {
      'host': `127.0.0.1:${port}`,
      'user-agent': 'Consul Health Check',
      'accept': 'text/plain, text/*, */*',
      'connection': 'close',
    },
  })
  t.match(rich, {
    method: 'POST',
    text: 'pïng',
    headers: { 'host': 'other.test', 'user-agent': 'mine', 'accept': 'a/b', 'x-many': '1, 2', 'content-length': '5' },
  })
  t.notOk(rich && 'x-none' in rich.headers)
  t.match(auth, {
    method: 'GET',
    text: 'x',
    headers: { authorization: `Basic ${Buffer.from('me:secret').toString('base64')}` },
  })
})

void t.test("a password in the URL of an HTTP check does not show in the check's output", async t => {
  const result = await check('http://me:se@cr@et@127.0.0.1:1/')
  t.equal(result.output, 'HTTP GET http://me:xxxxx@127.0.0.1:1/: dial tcp 127.0.0.1:1: connect: connection refused')
  const { output } = await check('http://me:se@127.0.0.1:1/et@host/')
  t.match(output, /^HTTP GET http:\/\/me:xxxxx@host\/: ECONNREFUSED; in a password, write "\/" as %2F[^1]*$/)
})

void t.test('the output of an HTTP check has only the last bytes of a large body', async t => {
  const port = await serve(t, (_request, response) => {
    for (let i = 0; i < 200; i++) response.write('x'.repeat(10_000))
    response.end('the end')
  })
  const result = await check(`http://127.0.0.1:${port}/`, {}, 10)
  t.equal(result.output, `HTTP GET http://127.0.0.1:${port}/: 200 OK Output: xxxthe end`)
})

void t.test('an HTTP check follows up to 10 redirects and sends no credentials or body to another origin', async t => {
  const seen: string[] = []
  const otherPort = await serve(t, (request, response) => {
    const { host, authorization, 'x-kept': custom } = request.headers
    seen.push(`${request.method ?? ''} ${host ?? ''} ${authorization ?? 'none'} ${String(custom)}`)
    response.end('arrived')
  })
  const port = await serve(t, (request, response) => {
    const [, code, where] = (request.url ?? '').split('/')
    const { host, 'content-length': length } = request.headers
    seen.push(`${request.method ?? ''} ${request.url ?? ''} ${host ?? ''} ${length ?? 'no'} body`)
    if (code === undefined || code === '') {
      response.end('home')
      return
    }
    const location = {
      home: '/',
      loop: `/${code}/loop`,
      away: `http://localhost:${otherPort}/`,
      port: `http://127.0.0.1:${otherPort}/`,
      ftp: 'ftp://x/',
    }[where ?? '']
    response.writeHead(Number(code), location === undefined ? {} : { location })
    response.end('moved')
  })
  const at = `http://127.0.0.1:${port}`
  t.equal((await check(`${at}/302/home`)).output, `HTTP GET ${at}/302/home: 200 OK Output: home`)
  t.match(await check(`${at}/302/home`, { disableRedirects: true }), {
    status: 'critical',
    output: `HTTP GET ${at}/302/home: 302 Found Output: moved`,
  })
  t.match(await check(`${at}/302/loop`), {
    status: 'critical',
    output: `HTTP GET ${at}/302/loop: stopped after 10 redirects`,
  })
  t.match(await check(`${at}/302/ftp`), { status: 'critical', output: /unsupported protocol scheme "ftp"/ })
  seen.length = 0
  await check(`${at}/303/home`, { method: 'POST', body: 'b', header: { Host: ['named'] } })
  await check(`${at}/307/home`, { method: 'POST', body: 'b' })
  await check(`${at}/302/home`, { method: 'HEAD' })
  t.strictSame(seen, [
    'POST /303/home named 1 body',
    'GET / named no body',
    `POST /307/home 127.0.0.1:${port} 1 body`,
    `POST / 127.0.0.1:${port} 1 body`,
    `HEAD /302/home 127.0.0.1:${port} no body`,
    `HEAD / 127.0.0.1:${port} no body`,
  ])
  seen.length = 0
  await check(`${at}/302/away`, { header: { 'Authorization': ['secret'], 'X-Kept': ['yes'], 'Host': ['named'] } })
  t.equal(seen[1], `GET localhost:${otherPort} none yes`, 'credentials are not sent to another origin')
  seen.length = 0
  await check(`${at}/302/port`, { header: { Authorization: ['secret'] } })
  t.equal(seen[1], `GET 127.0.0.1:${otherPort} none undefined`, 'another port is another origin')
  seen.length = 0
  t.match(await check(`${at}/307/port`, { method: 'POST', body: 'b' }), {
    status: 'critical',
    output: /: 307 Temporary Redirect Output: moved$/,
  })
  t.equal(seen.length, 1, 'the body is not sent to another origin')
})

void t.test('an HTTP check times out if no headers arrive, but uses the status code if the body stalls', async t => {
  const silent = await listening(
    t,
    createTcpServer(() => undefined),
  )
  t.strictSame(await check(`http://127.0.0.1:${silent}/`, { timeout: 60 }), {
    status: 'critical',
    output: `HTTP GET http://127.0.0.1:${silent}/: timed out after 60ms waiting for the response`,
  })
  const slow = await serve(t, (request, response) => {
    response.writeHead(Number((request.url ?? '').slice(1)))
    response.write('begun')
  })
  for (const [code, status, phrase] of [
    [200, 'passing', 'OK'],
    [429, 'warning', 'Too Many Requests'],
    [500, 'critical', 'Internal Server Error'],
  ] as const) {
    t.strictSame(
      await check(`http://127.0.0.1:${slow}/${code}`, { timeout: 300 }),
      { status, output: `HTTP GET http://127.0.0.1:${slow}/${code}: ${code} ${phrase} Output: begun` },
      'the status code counts although the body stalls',
    )
  }
})

void t.test('the status code decides an HTTP check even if the rest of the response is malformed', async t => {
  const ok = 'Content-Length: 2\r\n\r\nok'
  const rawResponses: Readonly<Record<string, readonly [rawResponse: string, output: string]>> = {
    'long headers': [`HTTP/1.1 200 OK\r\nX: ${'a'.repeat(2_000_000)}\r\n${ok}`, '200 OK Output: ok'],
    'bare line feeds': ['HTTP/1.1 200 OK\nX: y\nContent-Length: 2\n\nok', '200 OK Output: ok'],
    'a length beside chunks': [
      'HTTP/1.1 200 OK\r\nContent-Length: 9\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n',
      '200 OK Output: ok',
    ],
    'bare line feeds and a length beside chunks': [
      'HTTP/1.1 200 OK\nTransfer-Encoding: chunked\nContent-Length: 2\n\n2\nok\n0\n\n',
      '200 OK Output: ok',
    ],
    'control characters': [`HTTP/1.1 200 OK\r\nX: a\x01\x1b[2J\x7f\r\n${ok}`, '200 OK Output: ok'],
    'a folded header': [`HTTP/1.1 200 OK\r\nX: a\r\n b\r\n${ok}`, '200 OK Output: ok'],
    'a body shorter than promised': ['HTTP/1.1 200 OK\r\nContent-Length: 20\r\n\r\nshort', '200 OK Output: short'],
    'a body longer than promised': [`HTTP/1.1 200 OK\r\nConnection: close\r\n${ok} and more`, '200 OK Output: '],
    'an invalid chunk size': ['HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\nok\r\n', '200 OK Output: '],
    'a duplicate length': [`HTTP/1.1 200 OK\r\nContent-Length: 2\r\n${ok}`, '200 OK Output: '],
    'an empty length': ['HTTP/1.1 200 OK\r\nContent-Length:\r\n\r\nok', '200 OK Output: '],
    'an unreadable header after a bad status': [`HTTP/1.1 503 Not Now\r\nX Y: a\r\n${ok}`, '503 Not Now Output: '],
    'no phrase': [`HTTP/1.1 200\r\n${ok}`, '200  Output: ok'],
  }
  let rawResponse = ''
  const port = await listening(
    t,
    createTcpServer(socket => {
      socket
        .on('error', () => undefined)
        .once('data', () => {
          socket.end(rawResponse, 'latin1')
        })
    }),
  )
  const url = `http://127.0.0.1:${port}/`
  for (const [what, [text, output]] of Object.entries(rawResponses)) {
    rawResponse = text
    t.strictSame(
      await check(url),
      { status: output.startsWith('503') ? 'critical' : 'passing', output: `HTTP GET ${url}: ${output}` },
      what,
    )
  }
  for (const text of ['SSH-2.0-x\r\n', `HTTP/9 200 OK\r\n${ok}`]) {
    rawResponse = text
    t.match(await check(url), { status: 'critical', output: /Parse Error/ }, text.slice(0, 7))
  }
  rawResponse = 'HTTP/1.1 200 OK\r\nX: y'
  t.match(await check(url), { status: 'critical', output: /socket hang up|reset/ }, 'headers without an end')
})

void t.test('an HTTP check accepts a URL whose host is empty or in brackets, as Go does', async t => {
  const hosts: unknown[] = []
  const port = await serve(t, (request, response) => {
    hosts.push(request.headers.host)
    response.end()
  })
  for (const host of ['[127.0.0.1]', '', '[localhost]'])
    t.match(await check(`http://${host}:${port}/`), { status: 'passing' }, host)
  t.strictSame(hosts, [`127.0.0.1:${port}`, `localhost:${port}`, `localhost:${port}`])
})

void t.test('an HTTP request that cannot be sent makes the check critical instead of throwing', async t => {
  t.match(await check('not a url'), { status: 'critical', output: /"not a url" is not a URL/ })
  t.match(await check('http://127.0.0.1:1/', { header: { 'bad name': ['x'] } }), {
    status: 'critical',
    output: /bad name/,
  })
  t.match(await check('http://127.0.0.1:1/', { method: 'B D' }), { status: 'critical', output: /Method/ })
  // A name with an empty label fails without a query, so the result does not depend on the network.
  t.match(await check('http://nowhere..invalid/'), {
    status: 'critical',
    output: /dial tcp nowhere..invalid:80: no such host/,
  })
})

void t.test('an aborted HTTP check returns immediately', async t => {
  const silent = await listening(
    t,
    createTcpServer(() => undefined),
  )
  const abort = new AbortController()
  const running = kinds.http.run(options(`http://127.0.0.1:${silent}/`, { timeout: 60_000 }), {
    signal: abort.signal,
    outputMaxSize: 100,
    tls: plainTls,
  })
  abort.abort()
  t.equal((await running).status, 'critical')
  t.equal(
    (
      await kinds.http.run(options(`http://127.0.0.1:${silent}/`), {
        signal: abort.signal,
        outputMaxSize: 100,
        tls: plainTls,
      })
    ).status,
    'critical',
  )
})

void t.test('an HTTPS check verifies the certificate and takes SNI from the URL or tls_server_name', async t => {
  const names: unknown[] = []
  const server = createSecureServer(await testCertificate('check.test'), (_request, response) => {
    response.end('safe')
  })
  server.on('secureConnection', socket => {
    names.push(socket.servername)
  })
  const port = await listening(t, server)
  t.match(await check(`https://127.0.0.1:${port}/`), { status: 'critical', output: /self-signed certificate/ })
  t.match(await check(`https://localhost:${port}/`, { tlsSkipVerify: true, header: { Host: ['x.test'] } }), {
    status: 'passing',
    output: /Output: safe$/,
  })
  t.match(await check(`https://127.0.0.1:${port}/`, { tlsSkipVerify: true, tlsServerName: 'check.test' }), {
    status: 'passing',
  })
  t.match(await check(`https://127.0.0.1:${port}/`, { tlsSkipVerify: true }), { status: 'passing' })
  t.strictSame(
    names.slice(-3),
    ['localhost', 'check.test', false],
    'SNI comes from the URL or tls_server_name, never from the Host header',
  )
})

void t.test('an HTTP check defined by container labels reads only a limited part of the response', async t => {
  const port = await serve(t, (request, response) => {
    if (request.url === '/headers') response.setHeader('x', 'a'.repeat(66_000)).end()
    else response.write('a'.repeat(300_000))
  })
  const url = `http://127.0.0.1:${port}`
  const run = (path: string) =>
    kinds.http.run(options(url + path, { timeout: 3_600_000 }), { ...context(1), isContainerCheck: true })
  t.strictSame(await run('/headers'), {
    status: 'critical',
    output: `HTTP GET ${url}/headers: the response headers are larger than 65536 bytes`,
  })
  t.equal((await check(`${url}/headers`)).status, 'passing')
  t.strictSame(await run('/endless'), { status: 'passing', output: `HTTP GET ${url}/endless: 200 OK Output: a` })
})

void t.test('an HTTP check sends and reads headers and redirects as UTF-8', async t => {
  const port = await listening(
    t,
    createTcpServer(socket => {
      socket.once('data', request => {
        const [, path, site = ''] = /^\w+ (\S+)(?:.*x-site: (.*?)\r)?/s.exec(request.toString()) ?? []
        if (path === '/utf-8') socket.end('HTTP/1.1 302 Found\r\nLocation: /état?é\r\n\r\n')
        else if (path === '/latin-1') socket.end('HTTP/1.1 302 Found\r\nLocation: /état\r\n\r\n', 'latin1')
        else socket.end(`HTTP/1.1 200 Prêt\r\nX-Site: Łódź\r\n\r\n${path} ${site}`)
      })
    }),
  )
  const output = async (path: string, more = {}) => (await check(`http://127.0.0.1:${port}${path}`, more)).output
  for (const site of ['Zürich', 'Łódź'])
    for (const body of ['', 'é'])
      t.match(await output('/', { header: { 'X-Site': [site] }, body }), `200 Prêt Output: / ${site}`)
  t.match(await output('/utf-8'), 'Output: /%C3%A9tat?%C3%A9 ')
  t.match(await output('/latin-1'), 'Output: /%E9tat ')
  t.match(await output('/', { expect: { headers: { 'X-Site': 'Łódź' } } }), 'as expected')
})
