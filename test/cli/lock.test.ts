// @requires coreutils
import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { musterProcess as muster } from '../support/muster.js'
import { startCommand } from '../support/running-command.js'
import { until } from '../support/until.js'
import { entries, sessions, timeoutMs } from './lock-entries.js'

/** Shared by all tests, each of which uses its own keys. */
const agent = await startAgent(t, { dev: true })

t.test('muster lock runs its child while it holds the lock, then removes its key and session', async t => {
  const { code, out } = await muster(['lock', '-verbose', '/jobs/a/', 'echo "held $CONSUL_LOCK_HELD"'], { agent })
  t.equal(code, 0)
  t.equal(
    out,
    'Setting up lock at path: jobs/a/.lock\nAttempting lock acquisition\nStarting handler\nheld true\nChild terminated, releasing lock\nCleanup succeeded\n',
  )
  t.strictSame(await entries(agent, 'jobs/a'), [])
  t.strictSame(await sessions(agent), [])
  t.match(await muster(['lock', 'jobs/a', 'exit 3'], { agent }), {
    code: 2,
    err: 'Error running handler: exit status 3\n',
  })
  t.match(await muster(['lock', '-child-exit-code=false', 'jobs/a', 'exit 3'], { agent }), { code: 0 })
  t.match(await muster(['lock', '-child-exit-code', '-shell=false', 'jobs/a', 'no-such-program-here'], { agent }), {
    code: 2,
    err: 'ENOENT',
  })
  t.match(
    await muster(['lock', '-shell=false', 'jobs/a', 'echo', '-h'], { agent }),
    { code: 0, out: '-h\n' },
    'flags after the program name are passed to the program',
  )
  t.match(await muster(['lock', '-pass-stdin', 'jobs/a', 'cat'], { agent, input: 'given' }), { code: 0, out: 'given' })
  t.matchStrict(await muster(['lock', 'jobs/a', 'cat'], { agent, input: 'given' }), { code: 0, out: '' })
  const rejected: readonly [readonly string[], string][] = [
    [[], 'Key prefix and child command must be specified'],
    [['jobs/a'], 'Key prefix and child command must be specified'],
    [['jobs/a', ''], 'Key prefix and child command must be specified'],
    [['-n=2', '/', 'true'], 'The key prefix must not be empty with -n'],
    [['-n=0', 'jobs/a', 'true'], 'Lock holder limit must be positive, found -n=0'],
    [['-timeout=soon', 'jobs/a', 'true'], '-timeout: "soon" is not a duration'],
    [['-try=-10s', 'jobs/a', 'true'], 'Timeout must be positive, found -10s'],
    [['-monitor-retry=-5', 'jobs/a', 'true'], "Number for 'monitor-retry' must be >= 0, found -5"],
  ]
  for (const [args, text] of rejected) {
    const { code, out, err } = await muster(['lock', ...args], { agent })
    t.strictSame([code, out, err.split('\n')[0]], [1, '', `Error: ${text}`], args.join(' '))
  }
  t.match(
    await muster(['lock', '-timeout=0', '-monitor-retry=0', 'jobs/a', 'echo ran'], { agent }),
    { code: 0, out: 'ran\n' },
    '-timeout=0 means no timeout',
  )
  for (const line of [
    ['/', 'echo ran'],
    ['-timeout=1ns', 'jobs/a', 'echo ran'],
  ])
    t.match(await muster(['lock', ...line], { agent }), { code: 0, out: 'ran\n' }, `${line.join(' ')}, as with Consul`)
  t.match(
    await muster(['lock', '-timeout=1000h', 'jobs/a', 'echo ran'], { agent }),
    { code: 0, out: 'ran\n' },
    'a timeout beyond the range of setTimeout is accepted',
  )
  t.match(
    await muster(['lock', '-stale', '-name=', 'jobs/a', 'echo ran'], { agent }),
    { code: 0, out: 'ran\n' },
    '-stale and an empty -name are accepted',
  )
  t.match(
    await muster(['lock', '-verbose', '//jobs//a/x/../', 'true'], { agent }),
    { code: 0, out: /^Setting up lock at path: jobs\/a\/\.lock\n/ },
    'the prefix is normalized, so that other tools use the same key',
  )
  t.match(await muster(['lock', '-verbose', '-n=2', 'jobs/a/', 'true'], { agent }), {
    code: 0,
    out: /^Setting up semaphore \(limit 2\) at prefix: jobs\/a\n/,
  })
})

t.test("lock -n counts other clients' semaphore holders even if their KV keys lack the semaphore flag", async t => {
  const semaphore = '16210313421097356768'
  const held = async (): Promise<string> => {
    const { ID: id } = (await (
      await agent.api('/v1/session/create', { method: 'PUT', body: '{"LockDelay":0,"Behavior":"delete"}' })
    ).json()) as { ID: string }
    await agent.api(`/v1/kv/jobs/g/${id}?acquire=${id}`, { method: 'PUT', body: 'a host name' })
    return id
  }
  const ids = [await held(), await held()]
  const slots = (holders: readonly string[]): Promise<unknown> =>
    agent.api(`/v1/kv/jobs/g/.lock?flags=${semaphore}`, {
      method: 'PUT',
      body: JSON.stringify({ Limit: 2, Holders: Object.fromEntries(holders.map(id => [id, true])) }),
    })
  await slots(ids)
  t.matchStrict(
    await muster(['lock', '-n=2', '-timeout=300ms', 'jobs/g', 'echo never'], { agent }),
    { code: 1, out: '' },
    'both slots are held',
  )
  await agent.api(`/v1/session/destroy/${ids[0] ?? ''}`, { method: 'PUT' })
  t.match(
    await muster(['lock', '-n=2', 'jobs/g', 'echo second'], { agent }),
    { code: 0, out: 'second\n' },
    'a holder whose session was destroyed no longer counts',
  )
  await agent.api(`/v1/session/destroy/${ids[1] ?? ''}`, { method: 'PUT' })
  await agent.api(`/v1/kv/jobs/g/.lock?flags=${semaphore}`, { method: 'PUT', body: '' })
  t.match(
    await muster(['lock', '-n=3', 'jobs/g', 'echo empty'], { agent }),
    { code: 0, out: 'empty\n' },
    'an empty semaphore key has no holders',
  )
  t.strictSame(await entries(agent, 'jobs/g'), [])
})

t.test('lock -n waits for the lock delay of a holder whose session has ended', async t => {
  const put = (path: string, body?: unknown): Promise<Response> =>
    agent.api(path, { method: 'PUT', body: JSON.stringify(body) })
  const hold = async (LockDelay: string): Promise<string> => {
    const { ID } = (await (await put('/v1/session/create', { LockDelay, Behavior: 'delete' })).json()) as { ID: string }
    await put(`/v1/kv/jobs/i/${ID}?acquire=${ID}`)
    return ID
  }
  const long = await hold('60s')
  const short = await hold('2s')
  await put('/v1/kv/jobs/i/.lock?flags=16210313421097356768', { Limit: 2, Holders: { [long]: true, [short]: true } })
  const endedAt = performance.now()
  for (const id of [long, short]) await put(`/v1/session/destroy/${id}`)
  t.match(await muster(['lock', '-n=2', 'jobs/i', 'true'], { agent }), { code: 0 })
  t.ok(performance.now() - endedAt >= 2000)
  t.strictSame(
    (await entries(agent, 'jobs/i')).map(({ Value }) => JSON.parse(atob(Value ?? '')) as unknown),
    [{ Limit: 2, Holders: { [long]: true } }],
    'the release and the cleanup leave the other slot occupied',
  )
})

t.test('a second muster lock command waits until the first releases the lock', async t => {
  const first = startCommand(t, agent, 'lock', '-pass-stdin', 'jobs/b', 'echo first; cat')
  await until('the first command holds the lock', () => first.out().includes('first'), timeoutMs)
  const [entry] = await entries(agent, 'jobs/b')
  t.match(entry, { Key: 'jobs/b/.lock', Session: /./ })
  t.match(await (await agent.api('/v1/kv/jobs/b/.lock')).text(), /"Flags": ?3304740253564472344[,}]/)
  t.match(await sessions(agent), [
    { Name: "Consul lock for 'echo first; cat' at 'jobs/b'", TTL: '15s', Behavior: 'release' },
  ])
  t.matchStrict(await muster(['lock', '-timeout=200ms', 'jobs/b', 'echo never'], { agent }), {
    code: 1,
    out: '',
    err: 'Shutdown triggered or timeout during lock acquisition\n',
  })
  const second = startCommand(t, agent, 'lock', '-name=mine', 'jobs/b', 'echo second')
  await until('the second waits', async () => (await sessions(agent)).some(({ Name }) => Name === 'mine'), timeoutMs)
  t.notMatch(second.out(), 'second')
  first.child.stdin?.end()
  t.equal(await first.exited, 0)
  t.equal(await second.exited, 0)
  t.match(second.out(), 'second')
  t.strictSame(await entries(agent, 'jobs/b'), [])
})

t.test("lock -n admits at most n holders and uses Consul's semaphore key layout", async t => {
  const [one, two] = ['one', 'two'].map(name =>
    startCommand(t, agent, 'lock', '-n=2', '-pass-stdin', 'jobs/e', `echo ${name}; cat`),
  )
  await until(
    'both commands hold the semaphore',
    () => one?.out().includes('one') === true && two?.out().includes('two') === true,
    timeoutMs,
  )
  const ids = (await sessions(agent)).map(({ ID }) => ID).sort()
  t.match(await sessions(agent), [{ Behavior: 'delete' }, { Behavior: 'delete' }])
  const found = await entries(agent, 'jobs/e')
  t.strictSame(found.map(({ Key }) => Key).sort(), ['jobs/e/.lock', ...ids.map(id => `jobs/e/${id}`)].sort())
  t.match(await (await agent.api('/v1/kv/jobs/e?recurse')).text(), /"Flags": ?16210313421097356768[,}]/)
  const slots = found.find(({ Key }) => Key === 'jobs/e/.lock')?.Value ?? ''
  t.strictSame(JSON.parse(Buffer.from(slots, 'base64').toString()), {
    Limit: 2,
    Holders: Object.fromEntries(ids.map(id => [id, true])),
  })
  t.match(await muster(['lock', '-n=2', '-timeout=300ms', 'jobs/e', 'true'], { agent }), { code: 1 })
  t.match(await muster(['lock', '-n=3', 'jobs/e', 'true'], { agent }), {
    code: 1,
    err: 'Semaphore limit conflict (lock: 2, local: 3)',
  })
  t.match(await muster(['lock', 'jobs/e', 'true'], { agent }), { code: 1, err: 'Existing key does not match lock use' })
  const third = startCommand(t, agent, 'lock', '-n=2', 'jobs/e', 'echo three')
  one?.child.stdin?.end()
  t.equal(await one?.exited, 0)
  t.equal(await third.exited, 0)
  t.match(third.out(), 'three')
  two?.child.stdin?.end()
  t.equal(await two?.exited, 0)
  t.strictSame(await entries(agent, 'jobs/e'), [])
})

t.test('muster lock fails on an existing key that is not a lock or semaphore, and leaves it unchanged', async t => {
  await agent.api('/v1/kv/jobs/f/.lock', { method: 'PUT', body: 'mine' })
  t.match(await muster(['lock', 'jobs/f', 'true'], { agent }), { code: 1, err: 'does not match lock use' })
  t.match(await muster(['lock', '-n=2', 'jobs/f', 'true'], { agent }), { code: 1, err: 'does not match semaphore use' })
  t.equal(await (await agent.api('/v1/kv/jobs/f/.lock?raw')).text(), 'mine')
})
