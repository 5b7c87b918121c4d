import t from 'tap'
import { Callers, type AccessDeps } from '../../../src/http/access/caller.js'
import { Revocations } from '../../../src/http/access/revocations.js'
import { LightSignal } from '../../../src/lib/async/light-signal.js'
import type { Caller } from '../../../src/model/acl/access.js'
import { aclNotFound } from '../../../src/catalog/index.js'
import { callerAllowed } from '../../support/caller.js'
import { FakeClock } from '../../support/fake-clock.js'

/** A secret is the permission that it grants. `later` must be resolved by a server, and `unknown` does not exist. */
function setup(agentRecovery = 'recovery') {
  const refreshed: string[] = []
  const resolve = (secret: string): Caller => ({
    ...callerAllowed(...(secret.includes(':') ? [secret] : [])),
    secret,
    token: { accessor: 'a1' },
  })
  const callers = new Callers({
    permissions: {
      of: secret => {
        if (secret === 'unknown') throw aclNotFound()
        return secret === 'later' ? Promise.reject(aclNotFound()) : resolve(secret)
      },
      refresh: secret => Promise.resolve(void refreshed.push(secret)),
    },
    tokens: {
      default: 'default',
      configFileServiceRegistration: '',
      dns: '',
      agentRecovery,
      set: () => Promise.resolve(false),
    },
    nodeName: 'n1',
    denials: {} as AccessDeps['denials'],
  })
  return { callers, resolve, refreshed }
}

t.test("an agent's default token and recovery token apply only to requests that were not forwarded", async t => {
  const { callers, refreshed } = setup()
  t.strictSame([(await callers.of('', false)).secret, (await callers.of('', true)).secret], ['default', ''])
  t.equal((await callers.ofStoredToken('')).secret, '')
  const grants = ({ authorizer, unrestricted }: Caller) => [
    authorizer.allows('agent', 'write', 'n1'),
    authorizer.allows('node', 'read', 'n2'),
    unrestricted || authorizer.allows('agent', 'read', 'n2') || authorizer.allows('node', 'write', 'n1'),
  ]
  const recovery = await callers.of('recovery', false)
  t.strictSame(grants(recovery), [true, true, false])
  for (const other of [callers.of('recovery', true), callers.ofStoredToken('recovery'), callers.of('other', false)])
    t.strictSame(grants(await other), [false, false, false])
  await callers.refresh(recovery)
  t.strictSame(refreshed, [], 'the recovery token is never sent to a server')
})

t.test('a request without a token is not treated as the recovery token if none is configured', async t => {
  const { resolve } = setup()
  const deps = { permissions: { of: resolve }, tokens: { default: '', agentRecovery: '' }, nodeName: 'n1' }
  t.notOk((await new Callers(deps as unknown as AccessDeps).of('', false)).authorizer.allows('agent', 'write', 'n1'))
})

t.test('ACL tokens share cached HTTP responses only if they can read the same data', async t => {
  const { callers, resolve } = setup()
  const named = ['agent', 'event', 'key', 'node', 'query', 'service', 'session'].map(one => `${one}:read:a`)
  const secrets = ['', 'nothing', 'acl:read', 'acl:write', 'operator:read', 'keyring:read', 'key:read:b', ...named]
  t.equal(new Set(secrets.map(secret => callers.cacheKeyOf(resolve(secret)))).size, secrets.length)
  t.equal(callers.cacheKeyOf(resolve('key:read:a')), callers.cacheKeyOf(resolve('key:write:a')))
})

t.test(
  'the HTTP response cache is keyed by ACL token, and bypassed for a duplicate, unknown or unresolved token',
  async t => {
    const { callers, resolve } = setup()
    const a = 'key:read:a'
    const b = 'key:read:b'
    for (const [headers, secret] of [
      [['Host', 'x'], 'default'],
      [['X-Other-Header', a, 'Cache-Control', `Bearer ${a}`], 'default'],
      [['Host', 'x', 'X-Consul-Token', a], a],
      [['Host', 'x', 'AUTHORIZATION', `bearer ${a}`], a],
      [['Authorization', `Bearer ${b}`, 'x-consul-token', a], a],
      [['X-Consul-Token', '', 'Authorization', `Bearer ${b}`], b],
      [['Authorization', `Basic ${b}`], 'default'],
      [['X-Consul-Token', a, 'X-Consul-Token', b]],
      [['Authorization', `Bearer ${a}`, 'Authorization', `Bearer ${b}`]],
      [['X-Consul-Token', 'unknown']],
      [['X-Consul-Token', 'later']],
    ] as const)
      t.equal(
        callers.cacheKeyFromHeaders([...headers], false),
        secret && callers.cacheKeyOf(resolve(secret)),
        headers.join(),
      )
  },
)

t.test('the ACL tokens of open streaming responses are resolved again every 2 s, once per token', async t => {
  const { callers, resolve, refreshed } = setup()
  const clock = new FakeClock()
  const ended = new LightSignal()
  const revocations = new Revocations({} as never, callers, clock)
  const streams = ['a', 'a', 'b'].map(secret => revocations.refreshUntil(resolve(secret), ended))
  await clock.advance(4000)
  ended.abort()
  await Promise.all(streams)
  t.strictSame([refreshed, clock.pending], [['a', 'b', 'a', 'b'], 0])
})

t.test('a blocking query ends when its ACL token loses acl:write, but only if its response has secrets', async t => {
  for (const [filtersBy, isEnded] of [
    [['query', 'secrets'], true],
    [['query'], false],
  ] as const) {
    const listeners = new Set<() => void>()
    const once = (_: Caller, listener: () => void) => {
      listeners.add(listener)
      return () => listeners.delete(listener)
    }
    const request = {
      caller: callerAllowed('acl:write'),
      reauthorize: () => Promise.resolve(callerAllowed('acl:read')),
      abortSignal: () => new LightSignal(),
      filtersBy,
    }
    const clock = new FakeClock()
    const aborted = await new Revocations({ once } as never, setup().callers, clock).during(request, async ended => {
      for (const listener of [...listeners]) listener()
      await clock.advance(1)
      return ended.aborted
    })
    t.strictSame([aborted, listeners.size], [isEnded, 0])
  }
})
