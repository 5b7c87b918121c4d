import assert from 'node:assert'
import t from 'tap'
import fc from '../../support/fast-check.js'
import { propertyRuns } from '../../support/property-runs.js'
import { base, decide, hostOf, liveInstances, type Fleet, type Situation } from './support.js'

const allowing = (...allowedRemovals: string[]) => ({ base: { ...base, allowedRemovals } })
const unfinished = { base: { ...base, isUnfinished: true } }
const withoutWeb = { allowedRemovals: ['web'] }
const gone = { a: 'web:blue >', b: 'web:blue >' }

/** A name that only the next stage would take away is in parentheses. */
const cases: readonly (readonly [title: string, fleet: Fleet, situation: Situation, lost: string])[] = [
  ['a misspelled service is lost, which covers its tags', { a: 'web:blue > wbe:blue' }, {}, 'web'],
  ['a misspelled tag is lost', { a: 'web:blue > web:bleu', b: 'web' }, {}, 'blue.web'],
  ['a tag that is no host name is not', { a: 'web:key/value > web' }, {}, ''],
  ['nor a tag that the catalog overrides', { a: 'web#override:blue > web#override' }, {}, ''],
  ['a name remains while another instance is healthy', { a: 'web >', b: 'web' }, { status: { b: 'warning' } }, ''],
  [
    'a warning is unhealthy with only_passing',
    { a: 'web >', b: 'web' },
    { status: { b: 'warning' }, live: { onlyPassing: true } },
    'web',
  ],
  [
    'critical and drained instances do not count',
    { a: 'web >', b: 'web', c: 'web' },
    { status: { b: 'critical', c: 'drained' } },
    'web',
  ],
  ['a name that does not resolve is not lost', { a: 'web >' }, { status: { a: 'critical' } }, ''],
  [
    'it resolves with serve_critical',
    { a: 'web >' },
    { status: { a: 'critical' }, live: { servesCritical: () => true } },
    'web',
  ],
  ['an instance from the API remains', { a: 'web >' }, { registered: { a: 'web#api' } }, ''],
  ['so does that of a skipped host', gone, { skipped: ['b'] }, ''],
  ['a tag from a check remains while its key does', { a: 'db:?primary > db:?primary:v2' }, {}, ''],
  ['it is lost with its key', { a: 'db:?primary > db', b: 'db:?primary' }, {}, 'primary.db'],
  ['a new ID on the same host replaces an instance', { a: 'web:blue > web#2:blue' }, {}, ''],
  ['a service can move', { a: 'web >', b: '> web' }, {}, ''],
  ['its old host goes once the new one is healthy', { a: 'web >', b: '> web' }, { done: ['b'] }, ''],
  [
    'and not while the new one is critical',
    { a: 'web >', b: '> web' },
    { done: ['b'], status: { b: 'critical' } },
    'web',
  ],
  ['nor in the same stage', { a: 'web >', b: '> web' }, { stages: [['a', 'b']] }, '(web)'],
  ['nor before the new one has it', { a: 'web >', b: '> web' }, { fields: { a: { trouble: 'failed' } } }, '(web)'],
  [
    'a tag cannot move to a critical instance',
    { a: 'db:main > db', b: 'db > db:main' },
    { status: { b: 'critical' } },
    'main.db',
  ],
  ['two hosts cannot swap their services', { a: 'x > y', b: 'y > x' }, {}, '(x)'],
  ['a query is lost if no server declares it', { a: 'web', s1: 'q=web >', s2: 'q=web >' }, {}, 'q.query'],
  ['or if its new definition selects nothing', { a: 'web:blue', s: 'q=web:blue > q=web:bleu' }, {}, 'q.query'],
  ['or if its instances change', { a: 'web:key/value > web:x', s: 'q=web:!x' }, {}, 'q.query'],
  ['a query that selects nothing now is not', { s: 'q=web >' }, {}, ''],
  ['a failover or a template may find something', { s: 'remote=web geo*=web >' }, {}, 'geo*.query remote.query'],
  ['a query can move to a new service', { a: 'old', b: '> new', s: 'q=old > q=new' }, {}, ''],
  ['and follows once that is healthy', { a: 'old', b: '> new', s: 'q=old > q=new' }, { done: ['b'] }, ''],
  ['but not before', { a: 'old', b: '> new', s: 'q=old > q=new' }, { first: ['s'] }, '(q.query)'],
  ['a query with a failover is not lost if it finds nothing here', { s: 'remote=old > remote=new' }, {}, ''],
  [
    'a query with a failover is lost if it loses its local instances',
    { a: 'old', s: 'remote=old > remote=new' },
    {},
    'remote.query',
  ],
  ['an edited template is not lost', { a: 'old', s: 'geo*=old > geo*=new' }, {}, ''],
  ['an edited query that selects nothing now is not lost', { s: 'q=old > q=new' }, {}, ''],
  ['a query remains while a skipped server has it', { a: 'web', s1: 'q=web >', s2: 'q=web' }, { skipped: ['s2'] }, ''],
  ['a failover to listed datacenters may find something', { s: 'listed=web >' }, {}, 'listed.query'],
  ['a skipped server retains its query', { a: 'web >', s: 'q=web >' }, { skipped: ['s'], ...withoutWeb }, 'q.query'],
  ['a skipped server gets no new query', { a: 'web >', s: '> q=web' }, { skipped: ['s'], ...withoutWeb }, ''],
  ['a deployed server has its new query', { a: 'web >', s: '> q=web' }, { done: ['s'], ...withoutWeb }, 'q.query'],
  ['a deployed server lacks its old query', { a: 'web >', s: 'q=web >' }, { done: ['s'], ...withoutWeb }, ''],
  [
    'a server with unknown files can break a query',
    { a: 'old', s1: '> q=new', s2: 'q=old > q=new' },
    { fields: { s1: { before: undefined } } },
    'q.query',
  ],
  ['a file can take over an instance from the API', { a: '> web', b: 'web >' }, { registered: { a: 'web' } }, ''],
  [
    'a tag is lost although serve_critical retains its service',
    { a: 'web:blue > web' },
    { status: { a: 'critical' }, live: { servesCritical: () => true } },
    'blue.web',
  ],
  ['a removed name does not hide one that moves too late', { a: 'db web >', b: '> web' }, { first: ['a'] }, 'db (web)'],
  [
    'after the first stage, only the losses of the next one count',
    { a: '', b: '', c: 'web >' },
    { done: ['a'], stages: [['b'], ['c']] },
    '',
  ],
  [
    'a tag is lost permanently if a later stage removes its service',
    { a: '', b: 'web:blue >', c: 'web >' },
    { done: ['a'], stages: [['b'], ['c']] },
    'blue.web',
  ],
  ['one matching flag is enough', { a: 'web >' }, { allowedRemovals: ['db', 'web'] }, ''],
  ['one matching trailer is enough', { a: 'web >' }, { fields: { a: allowing('db', 'web') } }, ''],
  ['a host without a base allows no removal', { a: 'web >' }, { fields: { a: { base: 'none' } } }, 'web'],
  ['the flag for a service covers its tags', { a: 'web:blue > web' }, { allowedRemovals: ['WEB'] }, ''],
  ['but not its queries', { a: 'web >', s: 'q=web' }, { allowedRemovals: ['web'] }, 'q.query'],
  ['a pattern covers version tags', { a: 'web:v1:blue > web:v2' }, { allowedRemovals: ['v*.web'] }, 'blue.web'],
  ['the flag for a tag does not cover its service', gone, { allowedRemovals: ['*.web'] }, 'web'],
  ['a trailer since every base allows a removal', gone, { fields: { a: allowing('web'), b: allowing('w*') } }, ''],
  ['a trailer that only one host has missed does not', gone, { fields: { a: allowing('web') } }, 'web'],
  ['undoing an unfinished deployment needs no flag', { a: 'web >', b: '' }, { fields: { a: unfinished } }, ''],
  [
    'unless the commit declares the name elsewhere',
    { a: 'web >', b: 'web' },
    { fields: { a: unfinished }, status: { b: 'critical' } },
    'web',
  ],
]

for (const [title, fleet, situation, expected] of cases)
  t.test(title, async t => {
    const { losses } = decide(fleet, situation)
    t.equal(losses.map(({ name, isPermanent }) => (isPermanent ? name : `(${name})`)).join(' '), expected)
  })

t.test('a loss names its hosts, its file and the hosts to which it moves', async t => {
  const { losses } = decide({ a: 'web >', b: '> web' }, { first: ['a'] })
  t.match(losses, [{ hosts: [{ name: 'a' }], origin: 'hosts/a/a.json:1', gainers: ['b'], starter: 'b' }])
  t.matchStrict(decide({ a: 'x > y', b: 'y > x' }).losses, [{ gainers: ['b'], starter: undefined }])
})

t.test('a loss names only the hosts that take the name away, and those that gain it', async t => {
  const takers = (fleet: Fleet, situation?: Situation) =>
    decide(fleet, situation).losses.map(({ hosts }) => hosts.map(({ name }) => name).join())
  t.strictSame(takers({ a: 'web', s: 'q=web >' }), ['s'])
  const critical = { status: { a: 'critical', b: 'critical' }, live: { servesCritical: () => true } }
  t.strictSame(takers({ a: 'web >', b: 'web' }, critical), ['a'])
  const [loss] = decide({ a: 'x > y', b: 'y > x', c: '> x', d: '' }, { first: ['a'] }).losses
  t.strictSame([loss?.service, loss?.gainers, loss?.starter], [undefined, ['b', 'c'], undefined])
})

t.test('a missing instance returns only to a host that has not applied its last commit', async t => {
  const instances = liveInstances([hostOf('a', 'web >')], {})
  const lost = (isUnapplied: boolean) =>
    decide({ a: 'web >', b: 'web' }, { first: ['b'], fields: { b: { isUnapplied } }, live: { instances } }).losses
      .length
  t.strictSame([lost(true), lost(false)], [0, 1])
})

t.test('any one of the servers that declare an external instance can replace or restore it', async t => {
  const external = (change: string) => {
    const { before, after } = hostOf('rds', change)
    return { before, after }
  }
  const lost = (fields: NonNullable<Situation['fields']>) => {
    const instances = liveInstances([hostOf('rds', 'db')], {})
    const stages = [['s1', 's2']]
    return decide({ s1: '', s2: '' }, { fields, stages, live: { instances } }).losses
  }
  t.strictSame(lost({ s1: external('db > db#2'), s2: external('> db#2') }), [])
  t.strictSame(lost({ s1: { ...external('db db#2 > db#2'), isUnapplied: true }, s2: external('db db#2 > db#2') }), [])
})

const instance = (service: string) => fc.constantFrom('', '', service, `${service}:t`, `${service}#2`)
const side = fc.tuple(instance('x'), instance('y')).map(words => words.join(' '))
const host = fc.record({
  before: side,
  after: side,
  isCritical: fc.boolean(),
  isFailed: fc.constantFrom(false, false, true),
})

t.test('no stage of a random deployment takes a name away, and none stops that only adds', async t => {
  const property = fc.property(fc.array(host, { minLength: 1, maxLength: 5 }), drawn => {
    const byHost = <Value>(of: (one: (typeof drawn)[number]) => Value) =>
      Object.fromEntries(drawn.map((one, i) => [`h${i}`, of(one)]))
    const fleet = byHost(({ before, after }) => `${before}>${after}`)
    const status = byHost(({ isCritical }) => (isCritical ? 'critical' : 'passing'))
    const fields = byHost(({ isFailed }) => (isFailed ? ({ trouble: 'failed' } as const) : {}))
    const hosts = Object.entries(fleet).map(([name, change]) => hostOf(name, change))
    const served = (done: readonly string[], nodes = Object.keys(fleet)) =>
      liveInstances(hosts, { done, status })
        .filter(({ checks, node }) => checks[0]?.status === 'passing' && nodes.includes(node.name.toLowerCase()))
        .flatMap(({ service }) => [service.name, ...service.tags.map(tag => `${tag}.${service.name}`)])
    for (let done: readonly string[] = []; done.length < hosts.length;) {
      const { stages, losses } = decide(fleet, { done, status, fields })
      if (losses.length > 0) {
        const takesAway = (name: string) => served([], [name]).some(one => !served([name], [name]).includes(one))
        assert.ok(Object.keys(fleet).some(takesAway))
        return
      }
      const next = [...done, ...(stages[0] ?? assert.fail())]
      assert.deepStrictEqual(
        served(done).filter(name => !served(next).includes(name)),
        [],
      )
      done = next
    }
  })
  t.doesNotThrow(() => {
    fc.assert(property, { numRuns: propertyRuns(8000) })
  })
})
