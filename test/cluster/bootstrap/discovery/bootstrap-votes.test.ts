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
  type ReachableServer,
  type PeerSnapshot,
} from '../../../../src/cluster/bootstrap/discovery/bootstrap-votes.js'
import fc from '../../../support/fast-check.js'
import { propertyRuns } from '../../../support/property-runs.js'

const peerSnapshot = (
  reachable: readonly (string | (Partial<ReachableServer> & { readonly id: string }))[],
  expect = 3,
  known = reachable.length + 1,
): PeerSnapshot => ({
  expect,
  known,
  token: 'fresh',
  reachable: reachable.map(one =>
    typeof one === 'string' ? { id: one, expect, hasCatalog: false } : { expect, hasCatalog: false, ...one },
  ),
})
const at = (self: string, record: BootstrapRecord = {}, hasCatalog = false): BootstrapState =>
  initialBootstrapState(self, Number(hasCatalog), record)

t.test(
  'a server uses its persisted vote and the set of reachable servers to decide whether to bootstrap the cluster',
  async t => {
    const withVote = { vote: { to: 'a', token: 't1' } }
    const rows: readonly (readonly [string, BootstrapState, PeerSnapshot, unknown])[] = [
      ['too few servers are reachable', at('a'), peerSnapshot(['b']), []],
      ['enough servers, but another has a lower ID', at('b'), peerSnapshot(['a', 'c']), []],
      [
        'enough servers, and this one has the lowest ID',
        at('a'),
        peerSnapshot(['b', 'c']),
        [{ do: 'request-votes', ids: ['b', 'c'], token: 'fresh' }],
      ],
      [
        'the server with the lower ID has no bootstrap_expect',
        at('b'),
        peerSnapshot([{ id: 'a', expect: 0 }, 'c']),
        [{ do: 'request-votes', ids: ['a', 'c'], token: 'fresh' }],
      ],
      ['this server has no bootstrap_expect', at('a'), peerSnapshot(['b', 'c'], 0), []],
      [
        'a larger catalog does not count next to a server of an earlier release',
        at('b', {}, true),
        peerSnapshot([
          { id: 'a', hasCatalog: true },
          { id: 'c', catalog: { records: 0, revision: 0 } },
        ]),
        [],
      ],
      ['another server has a catalog', at('a'), peerSnapshot(['b', { id: 'c', hasCatalog: true }]), []],
      [
        'this server has a catalog',
        at('b', {}, true),
        peerSnapshot(['a', 'c']),
        [{ do: 'request-votes', ids: ['a', 'c'], token: 'fresh' }],
      ],
      ['bootstrap_expect is 1', at('a'), peerSnapshot([], 1), [{ do: 'bootstrap' }]],
      ['only a minority of the known servers is reachable', at('a'), peerSnapshot(['b'], 2, 5), []],
      [
        'a reachable server is already in a cluster',
        at('a'),
        peerSnapshot(['b', { id: 'c', cluster: 'x' }]),
        [{ do: 'join', id: 'c', cluster: 'x' }],
      ],
      [
        'it has already voted',
        at('c', withVote),
        peerSnapshot(['a', 'b']),
        [{ do: 'verify-vote', id: 'a', token: 't1' }],
      ],
      [
        'it has already voted, but a cluster exists',
        at('c', withVote),
        peerSnapshot([{ id: 'b', cluster: 'x' }]),
        [{ do: 'join', id: 'b', cluster: 'x' }],
      ],
      [
        'it resumes collecting votes after a restart',
        at('a', withVote),
        peerSnapshot(['b', 'c']),
        [{ do: 'request-votes', ids: ['b', 'c'], token: 't1' }],
      ],
      ['it won before a restart', at('a', { ...withVote, decided: true }), peerSnapshot([]), [{ do: 'bootstrap' }]],
    ]
    for (const [name, state, peers, expected] of rows) t.strictSame(planBootstrap(state, peers).actions, expected, name)
    t.strictSame(
      planBootstrap(at('b', { vote: { to: 'b', token: 't' } }), peerSnapshot(['a', 'c'])).state.record,
      {},
      'it abandons its own candidacy for a server with a lower ID',
    )
    t.strictSame([votesNeeded(3, 3), votesNeeded(2, 5), votesNeeded(1, 1), votesNeeded(3, 2)], [3, 3, 1, 3])
  },
)

t.test(
  'in the election of the bootstrapping server, a server has one vote at a time and stale votes do not count',
  async t => {
    const candidate = (id: string, hasCatalog = false): { id: string; hasCatalog: boolean } => ({ id, hasCatalog })
    const voted = handleVoteRequest(at('c'), candidate('a'), 't1')
    t.strictSame(voted.response, { granted: true })
    t.strictSame(voted.state.record, { vote: { to: 'a', token: 't1' } })
    t.strictSame(handleVoteRequest(voted.state, candidate('a'), 't1').response, { granted: true }, 'a repeated request')
    t.strictSame(
      handleVoteRequest(voted.state, candidate('b'), 't2').response,
      { granted: false, to: 'a' },
      'a request from another candidate is denied',
    )
    t.strictSame(
      handleVoteRequest(voted.state, candidate('a'), 't0').response,
      { granted: false, to: 'a' },
      'another token from the same candidate may be stale',
    )
    t.strictSame(
      handleVoteRequest(at('b', { vote: { to: 'b', token: 't' } }), candidate('a'), 't1').response,
      { granted: true },
      'a candidate yields to a lower ID',
    )
    t.strictSame(
      handleVoteRequest(at('b', { vote: { to: 'b', token: 't' }, decided: true }), candidate('a'), 't1').response,
      { granted: false, to: 'b' },
      'a candidate that has already won does not yield',
    )
    t.strictSame(handleVoteRequest(at('a', { vote: { to: 'a', token: 't' } }), candidate('b'), 't1').response, {
      granted: false,
      to: 'a',
    })
    t.strictSame(withdrawVote(voted.state, 'a', 't1').record, {})
    t.strictSame(withdrawVote(voted.state, 'a', 't0').record, voted.state.record, 'a response for another token')
    t.equal(isVoteValid(at('a', { vote: { to: 'a', token: 't' } }), 't'), true)
    t.equal(isVoteValid(at('a', { vote: { to: 'b', token: 't' } }), 't'), false)
    const collecting = planBootstrap(at('a'), peerSnapshot(['b', 'c'])).state
    t.strictSame(
      recordVote(collecting, 'b', 'former', peerSnapshot(['b', 'c'])).granted.size,
      0,
      'a late vote for a previous token does not count',
    )
    const one = recordVote(collecting, 'b', 'fresh', peerSnapshot(['b', 'c']))
    t.equal(one.record.decided, undefined)
    t.equal(
      recordVote(one, 'b', 'fresh', peerSnapshot(['b', 'c'])).record.decided,
      undefined,
      'a duplicate vote counts once',
    )
    t.equal(recordVote(one, 'c', 'fresh', peerSnapshot(['b', 'c'])).record.decided, true)
  },
)

type Message =
  | { readonly kind: 'request-votes'; readonly from: string; readonly to: string; readonly token: string }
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
    readonly catalogOwner: string | undefined,
  ) {
    for (const id of ids) this.restart(id)
  }

  restart(id: string): void {
    this.servers.set(id, initialBootstrapState(id, Number(id === this.catalogOwner), this.disks.get(id) ?? {}))
  }
  crash(id: string): void {
    this.servers.delete(id)
  }

  /** `seen` selects the running servers that this one can reach. All servers know each other. */
  tick(id: string, seen: (other: string) => boolean): void {
    const state = this.servers.get(id)
    if (state === undefined || this.formed.has(id)) return
    const { state: after, actions } = planBootstrap(state, this.peerSnapshot(id, seen))
    this.persist(id, after)
    for (const action of actions) {
      if (action.do === 'request-votes')
        for (const to of action.ids) this.messages.push({ kind: 'request-votes', from: id, to, token: action.token })
      if (action.do === 'verify-vote')
        this.messages.push({ kind: 'verify', from: id, to: action.id, token: action.token })
      if (action.do === 'bootstrap') this.formed.set(id, `cluster of ${id}`)
      if (action.do === 'join') this.formed.set(id, action.cluster)
    }
  }

  deliver(message: Message): void {
    const { from, to, token } = message
    const state = this.servers.get(to)
    if (state === undefined) return
    if (message.kind === 'request-votes' && !this.formed.has(to)) {
      const { state: after, response } = handleVoteRequest(
        state,
        { id: from, hasCatalog: from === this.catalogOwner },
        token,
      )
      this.persist(to, after)
      if (response.granted) this.messages.push({ kind: 'granted', from: to, to: from, token })
    }
    if (message.kind === 'granted' && !this.formed.has(to))
      this.persist(
        to,
        recordVote(
          state,
          from,
          token,
          this.peerSnapshot(to, () => true),
        ),
      )
    if (message.kind === 'verify' && !isVoteValid(state, token))
      this.messages.push({ kind: 'void', from: to, to: from, token })
    if (message.kind === 'void' && !this.formed.has(to)) this.persist(to, withdrawVote(state, from, token))
  }

  peerSnapshot(id: string, seen: (other: string) => boolean): PeerSnapshot {
    const reachable = this.ids
      .filter(other => other !== id && this.servers.has(other) && seen(other))
      .map(other => {
        const cluster = this.formed.get(other)
        return {
          id: other,
          expect: this.expect,
          hasCatalog: other === this.catalogOwner,
          ...(cluster !== undefined && { cluster }),
        }
      })
    return { expect: this.expect, reachable, known: this.known(id), token: `t${++this.#tokens}` }
  }

  known(_id: string): number {
    return this.ids.length
  }

  persist(id: string, state: BootstrapState): void {
    this.disks.set(id, state.record)
    this.servers.set(id, state)
    if (state.record.decided === true && !this.decisions.has(id))
      this.decisions.set(id, new Set([id, ...state.granted]))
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
  catalogOwner: fc.option(fc.nat(4)),
  steps,
})

function run(
  {
    size,
    expect,
    catalogOwner,
    steps,
  }: {
    size: number
    expect: number
    catalogOwner: number | null
    steps: readonly { what: string; who: number; message: number; sees: number }[]
  },
  make: (ids: readonly string[], expect: number, catalogOwner: string | undefined) => World,
): World {
  const ids = ['a', 'b', 'c', 'd', 'e'].slice(0, size)
  const one = make(ids, Math.min(expect, size), catalogOwner === null ? undefined : ids[catalogOwner])
  for (const { what, who, message, sees } of steps) {
    const id = ids[who % size] ?? 'a'
    const position = one.messages.length === 0 ? -1 : message % one.messages.length
    if (what === 'tick') one.tick(id, other => (sees >> ids.indexOf(other)) % 2 === 1)
    if (what === 'crash') one.crash(id)
    if (what === 'restart') one.restart(id)
    if (position < 0) continue
    const picked = one.messages[position]
    if (what === 'deliver' && picked !== undefined) {
      one.messages.splice(position, 1)
      one.deliver(picked)
    }
    if (what === 'lose') one.messages.splice(position, 1)
    if (what === 'double' && picked !== undefined) one.deliver(picked)
  }
  return one
}

t.test(
  'servers that know each other bootstrap at most one cluster despite crashes and unreliable messages',
  async () => {
    fc.assert(
      fc.property(world, plan => {
        const one = run(plan, (ids, expect, catalogOwner) => new World(ids, expect, catalogOwner))
        return one.decisions.size <= 1
      }),
      { numRuns: propertyRuns(2000) },
    )
  },
)

t.test(
  'no vote in the election of the bootstrapping server counts twice, even if servers know only some of each other',
  async () => {
    class PartialKnowledge extends World {
      override known(): number {
        return 1
      }
    }
    fc.assert(
      fc.property(world, plan => {
        const one = run(plan, (ids, expect, catalogOwner) => new PartialKnowledge(ids, expect, catalogOwner))
        const counted = [...one.decisions.values()].flatMap(granters => [...granters])
        return new Set(counted).size === counted.length
      }),
      { numRuns: propertyRuns(2000) },
    )
  },
)

t.test('once all servers run and messages arrive, they bootstrap exactly one cluster and all join it', async () => {
  fc.assert(
    fc.property(world, plan => {
      const one = run(plan, (ids, expect, catalogOwner) => new World(ids, expect, catalogOwner))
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
