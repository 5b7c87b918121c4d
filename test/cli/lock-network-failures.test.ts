import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t, { type Test } from 'tap'
import { untilLost } from '../../src/cli/lock/monitor.js'
import { MusterError } from '../../src/lib/errors.js'
import { startAgent, type AgentProcess } from '../support/agent-process.js'
import { musterProcess as muster } from '../support/muster.js'

// How `lock` behaves when the agent's responses are missing, late or truncated.
const times = { retryDelay: 1, requestTimeout: 50, blockingTimeout: 100 }
const running = (): AbortSignal => new AbortController().signal
const silence = (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => {
    // Prevents the process from exiting, as an open connection would.
    const open = setInterval(() => undefined, 1000)
    signal.addEventListener('abort', () => {
      clearInterval(open)
      reject(new MusterError('CLI_UNREACHABLE', 'overdue'))
    })
  })

t.test('muster lock treats its lock as lost after the configured number of retries get no response', async t => {
  for (const retries of [0, 2]) {
    const requests: string[] = []
    const lost = await untilLost(
      {
        isHeld: (index, signal) => {
          requests.push(index)
          return requests.length === 1 ? Promise.resolve({ held: true, index: '7' }) : silence(signal)
        },
      },
      retries,
      running(),
      times,
    )
    t.equal(lost, true)
    t.strictSame(
      requests,
      ['', '7', ...Array.from({ length: retries }, () => '')],
      'a retry after a failure is a non-blocking query',
    )
  }
})

t.test('while muster lock monitors its lock, a successful response resets the count of failed requests', async t => {
  let requests = 0
  const lost = await untilLost(
    {
      isHeld: (_, signal) =>
        ++requests % 2 === 0 ? silence(signal) : Promise.resolve({ held: requests < 9, index: '1' }),
    },
    1,
    running(),
    times,
  )
  t.strictSame([lost, requests], [true, 9], 'the lock is lost only once the agent reports that')
})

t.test('stopping the loop that monitors a held lock does not report the lock as lost', async t => {
  const done = new AbortController()
  const watching = untilLost(
    {
      isHeld: (_, signal) => {
        setImmediate(() => {
          done.abort()
        })
        return silence(signal)
      },
    },
    0,
    done.signal,
    { ...times, requestTimeout: 60_000 },
  )
  t.equal(await watching, false)
})

/** Proxies an agent, and lets `intercept` delay or replace each response. */
async function startProxy(
  t: Test,
  agent: AgentProcess,
  intercept: (request: http.IncomingMessage, response: http.ServerResponse, respond: () => void) => void,
): Promise<AgentProcess> {
  const server = http.createServer((request, response) => {
    const onward = http.request(
      { host: '127.0.0.1', port: agent.http, method: request.method, path: request.url, headers: request.headers },
      upstreamResponse => {
        const chunks: Buffer[] = []
        upstreamResponse.on('data', (chunk: Buffer) => {
          chunks.push(chunk)
        })
        upstreamResponse.on('end', () => {
          intercept(request, response, () => {
            response.writeHead(upstreamResponse.statusCode ?? 500, upstreamResponse.headers)
            response.end(Buffer.concat(chunks))
          })
        })
      },
    )
    onward.on('error', () => {
      response.destroy()
    })
    request.pipe(onward)
  })
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(() => {
    server.closeAllConnections()
    server.close()
  })
  return { ...agent, http: (server.address() as AddressInfo).port }
}

t.test('muster lock releases a lock acquired after -timeout has expired, without running its child', async t => {
  const agent = await startAgent(t, { dev: true })
  let acquisitions = 0
  // Long enough for a busy machine to request the lock.
  const timeoutMs = 3000
  const slow = await startProxy(t, agent, (request, _, respond) => {
    if (
      request.method !== 'PUT'
      || !/[?&]acquire=/.test(request.url ?? '')
      || request.url?.includes('.lock') !== true
    ) {
      respond()
      return
    }
    acquisitions++
    // The command's timeout started earlier, so it expires first.
    setTimeout(respond, timeoutMs)
  })
  const { code, out, err } = await muster(['lock', `-timeout=${timeoutMs}ms`, 'late', 'echo started'], { agent: slow })
  t.strictSame([code, out, err, acquisitions], [1, '', 'Shutdown triggered or timeout during lock acquisition\n', 1])
  t.equal((await agent.api('/v1/kv/late?recurse')).status, 404)
  t.strictSame(await (await agent.api('/v1/session/list')).json(), [])
})

t.test('the CLI reports a truncated HTTP response as an unreachable agent', async t => {
  const agent = await startAgent(t, { dev: true })
  await agent.api('/v1/kv/k', { method: 'PUT', body: 'value' })
  const torn = await startProxy(t, agent, (_, response) => {
    response.writeHead(200, { 'Content-Length': 100, 'X-Consul-Index': 1 })
    response.write('[{"LockIndex"', () => {
      response.destroy()
    })
  })
  t.match(await muster(['kv', 'get', 'k'], { agent: torn }), {
    code: 1,
    err: /^Error: the agent at .* cannot be reached: /,
  })
})
