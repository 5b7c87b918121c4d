import { once } from 'node:events'
import net from 'node:net'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import type { Client } from '../../client/src/index.js'
import { deferred } from '../../src/lib/async/deferred.js'
import { startAgent, writeConf, type AgentProcess } from '../support/agent-process.js'
import { listening } from '../support/listening.js'
import { until } from '../support/until.js'
import { recordingClient } from './recording-client.js'

const declared = (id: string, ttl = '1h') => ({ service: { name: id, port: 80, check: { id, ttl } } })

async function stateOf(agent: AgentProcess, id: string): Promise<string> {
  const checks = (await (await agent.api('/v1/agent/checks')).json()) as Record<string, Record<string, string>>
  return `${checks[id]?.Status}: ${checks[id]?.Output}`
}

const untilState = (agent: AgentProcess, id: string, state: string) =>
  until(`${id} is ${state}`, async () => (await stateOf(agent, id)).startsWith(state))

t.test('heartbeats report to a check that a file declares', async t => {
  const agent = await startAgent(t, {
    dev: true,
    conf: Object.fromEntries([
      ...['verdicts', 'signal'].map(id => [`${id}.json`, declared(id)] as const),
      ['hanging.json', declared('hanging', '1s')] as const,
    ]),
  })
  const { client, warnings } = recordingClient(agent.http)

  await t.test('"health" decides the status, and stopping takes the instance out of the lookups', async t => {
    let health = (): unknown => undefined
    const heartbeat = client.heartbeat('verdicts', { interval: '20ms', health: () => health() })
    const outcomes: readonly (readonly [() => unknown, string])[] = [
      [() => undefined, 'passing'],
      [() => Promise.reject(new Error('the database is down')), 'critical: the database is down'],
      [() => new Response('fine'), 'passing'],
      [() => new Response('', { status: 503 }), 'critical: "health" returned status 503'],
      [() => 0, 'passing'],
      [() => Promise.resolve(false), 'critical: "health" returned false'],
      [() => JSON.parse('') as unknown, 'critical: Unexpected end of JSON input'],
      [() => Promise.reject(JSON.parse('null') as Error), 'critical: null'],
      [() => Promise.reject(new Error('x'.repeat(2 ** 20))), 'critical: xxx'],
      [() => true, 'passing'],
    ]
    for (const [next, state] of outcomes) {
      health = next
      await untilState(agent, 'verdicts', state)
    }
    await until('the instance is served', async () => (await client.lookup('verdicts')).length === 1)
    await heartbeat.stop()
    t.equal(await stateOf(agent, 'verdicts'), 'critical: the heartbeat was stopped')
    t.strictSame(await client.lookup('verdicts'), [])
    t.strictSame(warnings, [])
  })

  await t.test('a signal stops the heartbeats without waiting for "health", whose late result is dropped', async t => {
    const controller = new AbortController()
    const late = deferred<boolean>()
    let calls = 0
    const health = () => (++calls === 1 ? true : late.promise)
    const heartbeat = client.heartbeat('signal', { interval: '20ms', health, signal: controller.signal })
    await until('"health" hangs', () => calls === 2)
    controller.abort()
    await untilState(agent, 'signal', 'critical: the heartbeat was stopped')
    late.resolve(true)
    await heartbeat.stop()
    t.strictSame([await stateOf(agent, 'signal'), calls, warnings], ['critical: the heartbeat was stopped', 2, []])
  })

  await t.test('while "health" hangs the TTL expires, and a later call recovers', async t => {
    let result: unknown = true
    const heartbeat = client.heartbeat('hanging', { interval: '20ms', health: () => result })
    t.teardown(() => heartbeat.stop())
    await untilState(agent, 'hanging', 'passing')
    result = new Promise(() => undefined)
    await untilState(agent, 'hanging', 'critical: TTL expired')
    result = true
    await untilState(agent, 'hanging', 'passing')
    t.strictSame(warnings.splice(0), ['"health" has not returned within 5 s, so hanging gets no heartbeat'])
  })

  await t.test('"register" accepts the same "health"', async t => {
    let isHealthy = false
    const registration = await client.register({ name: 'api', check: { ttl: 1 } }, { health: () => isHealthy })
    t.teardown(() => registration.deregister())
    t.equal(await stateOf(agent, 'service:api'), 'critical: "health" returned false')
    isHealthy = true
    await untilState(agent, 'service:api', 'passing')
    await t.rejects(client.register({ name: 'other' }, { health: () => true }), /requires .* "ttl"/)
    t.strictSame(warnings, [])
  })

  await t.test('the time that "health" takes is part of the interval, also in a registration', async t => {
    const gaps: number[] = []
    let endedAt = 0
    async function health() {
      gaps.push(performance.now() - endedAt)
      await sleep(5100 / 3)
      endedAt = performance.now()
    }
    const registration = await client.register({ name: 'slow', check: { ttl: 5 } }, { health })
    await until('"health" has run a few times', () => gaps.length > 3)
    await registration.deregister()
    t.ok(Math.min(...gaps.slice(2)) < 5000 / 3, `no whole interval lies between two calls: ${gaps.join()}`)
    t.strictSame(warnings, [])
  })

  await t.test('heartbeats that are further apart than the TTL cause one warning', async t => {
    const heartbeat = client.heartbeat('hanging', { interval: 2 })
    await until('the heartbeat warns', () => warnings.length > 0)
    await heartbeat.stop()
    const registration = await client.register({ name: 'late', check: { ttl: 1 } }, { health: () => sleep(1100) })
    await until('the registration warns', () => warnings.length > 1)
    await registration.deregister()
    t.match(warnings.splice(0), [/hanging are 2.0 s apart, so its TTL of 1 s .* "interval"/, /service:late .* faster/])
  })

  await t.test('"register" accepts a relative check', async t => {
    const registration = await client.register({ name: 'own', port: agent.http, check: { tcp: true, interval: 1 } })
    t.teardown(() => registration.deregister())
    t.ok(await untilState(agent, 'service:own', `passing: TCP connect 127.0.0.1:${agent.http}`))
  })
})

t.test('a heartbeat waits for the agent and for its check, warns once about each, and registers nothing', async t => {
  let agent = await startAgent(t)
  await agent.stop()
  const { client, warnings } = recordingClient(agent.http)
  let calls = 0
  const heartbeat = client.heartbeat('web', { interval: '20ms', health: () => calls++ })
  await until('it has retried', () => calls > 3)
  agent = await agent.restart()
  await until('it has reached the agent', () => warnings.some(warning => warning.includes('a TTL check')))
  calls = 0
  await until('it has retried again', () => calls > 3)
  t.equal(await (await agent.api('/v1/agent/services')).text(), '{}')
  writeConf(path.join(agent.conf, 'web.json'), declared('web'))
  await untilState(agent, 'web', 'passing')
  for (const reason of [/^the heartbeat of web is waiting for the agent: .*ECONNREFUSED/, /a TTL check with that ID/])
    t.equal(warnings.filter(warning => reason.test(warning)).length, 1, reason.source)
  await agent.stop()
  await heartbeat.stop()
  t.match(warnings.at(-1), /^cannot mark web critical: /)
})

t.test('stopping a heartbeat does not wait long for an agent that hangs', async t => {
  const server = net.createServer()
  const { client, warnings } = recordingClient(await listening(t, server))
  const heartbeat = client.heartbeat('web')
  await once(server, 'connection')
  await heartbeat.stop()
  t.strictSame(warnings, ['cannot mark web critical: the agent has not responded within 3 s'])
})

t.test('a heartbeat rejects invalid arguments', async t => {
  const { client } = recordingClient(1)
  const cases: readonly (readonly [unknown, unknown, RegExp])[] = [
    [undefined, {}, /requires the ID of a check/],
    ['', {}, /not a valid name/],
    ['web', { helth: () => false }, /no option "helth"/],
    ['web', () => false, /only from an object/],
    ['web', { signal: 5000 }, /must be an AbortSignal/],
    ['web', { health: false }, /"health" must be a function/],
    ['web', { interval: 0 }, /between 10 milliseconds and 24 hours/],
    ['web', { interval: NaN }, /between 10 milliseconds and 24 hours/],
    ['web', { interval: 'soon' }, /must be a number of seconds/],
  ]
  for (const [id, options, error] of cases)
    t.throws(() => client.heartbeat(...([id, options] as Parameters<Client['heartbeat']>)), error)
})
