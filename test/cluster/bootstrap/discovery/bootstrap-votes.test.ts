import fc from 'fast-check'
import t from 'tap'
import {
  handleVoteRequest,
  initialBootstrapState,
  planBootstrap,
  isVoteValid,
  recordVote,
  votesNeeded,
  withdrawVote,
  type BootstrapState,
  type BootstrapRecord,
  type Reachable,
  type PeerSnapshot,
} from '../../../../src/cluster/bootstrap/discovery/bootstrap-votes.js'
import { propertyRuns } from '../../../support/property-runs.js'

const around = (
  reachable: readonly (string | (Partial<Reachable> & { readonly id: string }))[],
  expect = 3,
  known = reachable.length + 1,
): PeerSnapshot => ({
  expect,
  known,
  token: 'fresh',
  reachable: reachable.map(one =>
    typeof one === 'string' ? { id: one, expect, carries: false } : { expect, carries: false, ...one },
  ),
})
const at = (self: string, record: BootstrapRecord = {}, carries = false): BootstrapState =>
  initialBootstrapState(self, Number(carries), record)

t.test('a server chooses its next bootstrap action from its persisted vote and the reachable servers', async t => {
  const promised = { promise: { to: 'a', token: 't1' } }
  const rows: readonly (readonly [string, BootstrapState, PeerSnapshot, unknown])[] = [
    ['too few others', at('a'), around(['b']), []],
    ['enough, but another has the lower id', at('b'), around(['a', 'c']), []],
    ['enough, and the lowest id', at('a'), around(['b', 'c']), [{ do: 'ask', ids: ['b', 'c'], token: 'fresh' }]],
    [
      'the lower id never founds',
      at('b'),
      around([{ id: 'a', expect: 0 }, 'c']),
      [{ do: 'ask', ids: ['a', 'c'], token: 'fresh' }],
    ],
    ['it never founds itself', at('a'), around(['b', 'c'], 0), []],
    [
      'a larger catalog does not count next to a server of an earlier release',
      at('b', {}, true),
      around([
        { id: 'a', carries: true },
        { id: 'c', catalog: { records: 0, revision: 0 } },
      ]),
      [],
    ],
    ['another brings a catalog', at('a'), around(['b', { id: 'c', carries: true }]), []],
    ['it brings a catalog', at('b', {}, true), around(['a', 'c']), [{ do: 'ask', ids: ['a', 'c'], token: 'fresh' }]],
    ['alone is enough', at('a'), around([], 1), [{ do: 'found' }]],
    ['more are known than half of which answer', at('a'), around(['b'], 2, 5), []],
    ['a cluster is there', at('a'), around(['b', { id: 'c', cluster: 'x' }]), [{ do: 'enter', id: 'c', cluster: 'x' }]],
    ['a promise was given', at('c', promised), around(['a', 'b']), [{ do: 'verify', id: 'a', token: 't1' }]],
    [
      'a promise was given, but a cluster is there',
      at('c', promised),
      around([{ id: 'b', cluster: 'x' }]),
      [{ do: 'enter', id: 'b', cluster: 'x' }],
    ],
    [
      'gathering goes on after a restart',
      at('a', promised),
      around(['b', 'c']),
      [{ do: 'ask', ids: ['b', 'c'], token: 't1' }],
    ],
    ['decided before a restart', at('a', { ...promised, decided: true }), around([]), [{ do: 'found' }]],
  ]
  for (const [name, founding, surroundings, expected] of rows)
    t.strictSame(planBootstrap(founding, surroundings).actions, expected, name)
  t.strictSame(
    planBootstrap(at('b', { promise: { to: 'b', token: 't' } }), around(['a', 'c'])).founding.record,
    {},
    'it gives its own attempt up for a lower id',
  )
  t.strictSame([votesNeeded(3, 3), votesNeeded(2, 5), votesNeeded(1, 1), votesNeeded(3, 2)], [3, 3, 1, 3])
})

t.test('a server gives its bootstrap vote to one candidate at a time, and stale votes do not count', async t => {
  const asking = (id: string, carries = false): { id: string; carries: boolean } => ({ id, carries })
  const gave = handleVoteRequest(at('c'), asking('a'), 't1')
  t.strictSame(gave.answer, { promised: true })
  t.strictSame(gave.founding.record, { promise: { to: 'a', token: 't1' } })
  t.strictSame(handleVoteRequest(gave.founding, asking('a'), 't1').answer, { promised: true }, 'again')
  t.strictSame(
    handleVoteRequest(gave.founding, asking('b'), 't2').answer,
    { promised: false, to: 'a' },
    'another founder',
  )
  t.strictSame(
    handleVoteRequest(gave.founding, asking('a'), 't0').answer,
    { promised: false, to: 'a' },
    'another token of the same founder might be an old one',
  )
  t.strictSame(
    handleVoteRequest(at('b', { promise: { to: 'b', token: 't' } }), asking('a'), 't1').answer,
    { promised: true },
    'the own attempt is given up for a lower id',
  )
  t.strictSame(
    handleVoteRequest(at('b', { promise: { to: 'b', token: 't' }, decided: true }), asking('a'), 't1').answer,
    { promised: false, to: 'b' },
    'not when it was decided',
  )
  t.strictSame(handleVoteRequest(at('a', { promise: { to: 'a', token: 't' } }), asking('b'), 't1').answer, {
    promised: false,
    to: 'a',
  })
  t.strictSame(withdrawVote(gave.founding, 'a', 't1').record, {})
  t.strictSame(withdrawVote(gave.founding, 'a', 't0').record, gave.founding.record, 'an answer about another token')
  t.equal(isVoteValid(at('a', { promise: { to: 'a', token: 't' } }), 't'), true)
  t.equal(isVoteValid(at('a', { promise: { to: 'b', token: 't' } }), 't'), false)
  const gathering = planBootstrap(at('a'), around(['b', 'c'])).founding
  t.strictSame(
    recordVote(gathering, 'b', 'former', around(['b', 'c'])).granted.size,
    0,
    'a late answer for a former token does not count',
  )
  const one = recordVote(gathering, 'b', 'fresh', around(['b', 'c']))
  t.equal(one.record.decided, undefined)
  t.equal(recordVote(one, 'b', 'fresh', around(['b', 'c'])).record.decided, undefined, 'the same one twice is one')
  t.equal(recordVote(one, 'c', 'fresh', around(['b', 'c'])).record.decided, true)
})

type Message =
  | { readonly kind: 'ask'; readonly from: string; readonly to: string; readonly token: string }
  | { readonly kind: 'granted'; readonly from: string; readonly to: string; readonly token: string }
  | { readonly kind: 'verify'; readonly from: string; readonly to: string; readonly token: string }
  | { readonly kind: 'void'; readonly from: string; readonly to: string; readonly token: string }

/** Simulates the election on a network that loses, duplicates and delays messages. Disks survive a crash. */
class World {
  readonly servers = new Map<string, BootstrapState>()
  readonly disks = new Map<string, BootstrapRecord>()
  readonly formed = new Map<string, string>()
  readonly messages: Message[] = []
  readonly decisions = new Map<string, ReadonlySet<string>>()
  #tokens = 0

  constructor(
    readonly ids: readonly string[],
    readonly expect: number,
    readonly carrier: string | undefined,
  ) {
    for (const id of ids) this.restart(id)
  }

  restart(id: string): void {
    this.servers.set(id, initialBootstrapState(id, Number(id === this.carrier), this.disks.get(id) ?? {}))
  }
  crash(id: string): void {
    this.servers.delete(id)
  }

  /** `seen` selects the running servers that this one can reach. All servers know each other. */
  tick(id: string, seen: (other: string) => boolean): void {
    const founding = this.servers.get(id)
    if (founding === undefined || this.formed.has(id)) return
    const { founding: after, actions } = planBootstrap(founding, this.around(id, seen))
    this.keep(id, after)
    for (const action of actions) {
      if (action.do === 'ask')
        for (const to of action.ids) this.messages.push({ kind: 'ask', from: id, to, token: action.token })
      if (action.do === 'verify') this.messages.push({ kind: 'verify', from: id, to: action.id, token: action.token })
      if (action.do === 'found') this.formed.set(id, `cluster of ${id}`)
      if (action.do === 'enter') this.formed.set(id, action.cluster)
    }
  }

  deliver(message: Message): void {
    const { from, to, token } = message
    const founding = this.servers.get(to)
    if (founding === undefined) return
    if (message.kind === 'ask' && !this.formed.has(to)) {
      const { founding: after, answer } = handleVoteRequest(
        founding,
        { id: from, carries: from === this.carrier },
        token,
      )
      this.keep(to, after)
      if (answer.promised) this.messages.push({ kind: 'granted', from: to, to: from, token })
    }
    if (message.kind === 'granted' && !this.formed.has(to))
      this.keep(
        to,
        recordVote(
          founding,
          from,
          token,
          this.around(to, () => true),
        ),
      )
    if (message.kind === 'verify' && !isVoteValid(founding, token))
      this.messages.push({ kind: 'void', from: to, to: from, token })
    if (message.kind === 'void' && !this.formed.has(to)) this.keep(to, withdrawVote(founding, from, token))
  }

  around(id: string, seen: (other: string) => boolean): PeerSnapshot {
    const reachable = this.ids
      .filter(other => other !== id && this.servers.has(other) && seen(other))
      .map(other => {
        const cluster = this.formed.get(other)
        return {
          id: other,
          expect: this.expect,
          carries: other === this.carrier,
          ...(cluster !== undefined && { cluster }),
        }
      })
    return { expect: this.expect, reachable, known: this.known(id), token: `t${++this.#tokens}` }
  }

  known(_id: string): number {
    return this.ids.length
  }

  keep(id: string, founding: BootstrapState): void {
    this.disks.set(id, founding.record)
    this.servers.set(id, founding)
    if (founding.record.decided === true && !this.decisions.has(id))
      this.decisions.set(id, new Set([id, ...founding.granted]))
  }
}

const steps = fc.array(
  fc.record({
    what: fc.constantFrom('tick', 'tick', 'deliver', 'deliver', 'deliver', 'lose', 'double', 'crash', 'restart'),
    who: fc.nat(4),
    message: fc.nat(1000),
    sees: fc.nat(31),
  }),
  { maxLength: 150 },
)

const world = fc.record({
  size: fc.integer({ min: 2, max: 5 }),
  expect: fc.integer({ min: 1, max: 5 }),
  carrier: fc.option(fc.nat(4)),
  steps,
})

function run(
  {
    size,
    expect,
    carrier,
    steps,
  }: {
    size: number
    expect: number
    carrier: number | null
    steps: readonly { what: string; who: number; message: number; sees: number }[]
  },
  make: (ids: readonly string[], expect: number, carrier: string | undefined) => World,
): World {
  const ids = ['a', 'b', 'c', 'd', 'e'].slice(0, size)
  const one = make(ids, Math.min(expect, size), carrier === null ? undefined : ids[carrier])
  for (const { what, who, message, sees } of steps) {
    const id = ids[who % size] ?? 'a'
    const place = one.messages.length === 0 ? -1 : message % one.messages.length
    if (what === 'tick') one.tick(id, other => (sees >> ids.indexOf(other)) % 2 === 1)
    if (what === 'crash') one.crash(id)
    if (what === 'restart') one.restart(id)
    if (place < 0) continue
    const picked = one.messages[place]
    if (what === 'deliver' && picked !== undefined) {
      one.messages.splice(place, 1)
      one.deliver(picked)
    }
    if (what === 'lose') one.messages.splice(place, 1)
    if (what === 'double' && picked !== undefined) one.deliver(picked)
  }
  return one
}

t.test(
  'servers that know each other bootstrap at most one cluster despite crashes and unreliable messages',
  async () => {
    fc.assert(
      fc.property(world, plan => {
        const one = run(plan, (ids, expect, carrier) => new World(ids, expect, carrier))
        return one.decisions.size <= 1
      }),
      { numRuns: propertyRuns(2000) },
    )
  },
)

t.test('no bootstrap vote counts twice, even if each server knows only some of the others', async () => {
  class Strangers extends World {
    override known(): number {
      return 1
    }
  }
  fc.assert(
    fc.property(world, plan => {
      const one = run(plan, (ids, expect, carrier) => new Strangers(ids, expect, carrier))
      const counted = [...one.decisions.values()].flatMap(granters => [...granters])
      return new Set(counted).size === counted.length
    }),
    { numRuns: propertyRuns(2000) },
  )
})

t.test('once all servers run and messages arrive, they bootstrap exactly one cluster and all join it', async () => {
  fc.assert(
    fc.property(world, plan => {
      const one = run(plan, (ids, expect, carrier) => new World(ids, expect, carrier))
      for (const id of one.ids) if (!one.servers.has(id)) one.restart(id)
      for (let round = 0; round < 20; round++) {
        for (const id of one.ids) one.tick(id, () => true)
        for (const message of one.messages.splice(0)) one.deliver(message)
        for (const message of one.messages.splice(0)) one.deliver(message)
      }
      return one.decisions.size === 1 && one.formed.size === one.ids.length && new Set(one.formed.values()).size === 1
    }),
    { numRuns: propertyRuns(1000) },
  )
})
