import t from 'tap'
import type { TemplateFilePoller } from '../../../src/consumers/template/file-poller.js'
import { defaultRetry, Inputs, type TemplateApi } from '../../../src/consumers/template/inputs.js'
import type { TemplateQuery } from '../../../src/consumers/template/queries/query.js'
import type { SecretMask } from '../../../src/lib/text/secret-values.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'

function open(api: TemplateApi) {
  const clock = new FakeClock()
  const secrets = { mask: (text: string) => text } as SecretMask
  const inputs = new Inputs(api, {} as TemplateFilePoller, clock, defaultRetry, secrets)
  const subscribe = (destination: string, position: number) => {
    const query: TemplateQuery = {
      kind: 'key',
      argument: '',
      path: `/${destination}/${position}`,
      parse: String,
      reads: [],
    }
    return inputs.subscribe(query, { token: '', destination, position }, () => undefined).input
  }
  return { clock, inputs, subscribe }
}

void t.test('a large template has few reads in flight, and delays a small one only briefly if they hang', async t => {
  const sent: string[] = []
  const { clock, subscribe } = open(path => new Promise(() => sent.push(path)))
  for (let at = 0; at < 1000; at++) subscribe('large', at)
  subscribe('small', 0)
  await clock.advance(100)
  t.equal(sent.length, 64)
  await clock.advance(150)
  t.equal(await until('further reads start', () => sent[64]), '/small/0')
})

void t.test('a query whose blocking requests are rejected is polled, less and less often', async t => {
  const readAt: number[] = []
  let hasRoom = false
  const { clock, subscribe } = open(async path =>
    path.includes('index=')
      ? hasRoom
        ? new Promise(() => undefined)
        : { status: 429, index: '', body: 'too many blocking queries' }
      : { status: 200, index: '1', body: String(readAt.push(clock.monotonic())) },
  )
  const input = subscribe('a', 0)
  const failures: unknown[] = []
  input.listeners.add(() => failures.push(input.failure?.reason))
  for (let step = 0; step < 1000; step++) await clock.advance(100)
  t.strictSame(
    readAt.slice(1).map((at, i) => Math.floor((at - (readAt[i] ?? 0)) / 1000)),
    [2, 4, 8, 16, 30, 30],
  )
  t.match(input, { result: { value: '7' }, failure: { reason: 'status 429' } })
  t.notOk(failures.includes(undefined), 'the failure lasts through the polls')
  hasRoom = true
  for (let step = 0; step < 330; step++) await clock.advance(100)
  t.equal(input.failure, undefined)
})

void t.test('a reload restarts many queries over several turns, and uses no result from before it', async t => {
  const blocked: { signal: AbortSignal; respond: (response: Awaited<ReturnType<TemplateApi>>) => void }[] = []
  const response = { status: 200, index: '1', body: 'first' }
  const { clock, inputs, subscribe } = open(async (path, _token, signal) =>
    path.includes('index=') ? new Promise(respond => blocked.push({ signal, respond })) : { ...response },
  )
  const all = Array.from({ length: 1000 }, (_, at) => subscribe('a', at))
  await until('all block', async () => (await clock.advance(10), blocked.length === 1000))
  response.body = 'after the reload'
  inputs.restart()
  const values = Promise.all(all.map(input => input.loaded.then(() => input.result?.value)))
  for (const { respond } of blocked) respond({ ...response, body: 'with the previous token' })
  await nextTurn()
  t.ok(blocked.some(({ signal }) => !signal.aborted))
  t.strictSame(new Set(await values), new Set(['after the reload']))
})
