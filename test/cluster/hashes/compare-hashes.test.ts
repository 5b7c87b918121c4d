import t from 'tap'
import {
  afterRound,
  differsFromMajority,
  initialComparison,
  nextRoundDelay,
  type ComparisonState,
  type HashRound,
} from '../../../src/cluster/hashes/compare-hashes.js'
import { HashMonitor } from '../../../src/cluster/hashes/hash-monitor.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

const hourMs = 3_600_000

/** Each character is a voter: its hash, `-` without a response, `c` with another compaction, or a space if removed. */
function roundOf(text: string): HashRound {
  const all = [...text].map((mark, at) => ({ mark, voter: { id: `id${at + 1}`, node: `s${at + 1}` } }))
  const voters = all.filter(({ mark }) => mark !== ' ')
  return {
    voters: voters.map(({ voter }) => voter),
    hashes: voters
      .filter(({ mark }) => mark !== '-')
      .map(({ mark, voter }) => ({ voter, hash: mark.charCodeAt(0), compactRevision: mark === 'c' ? 7 : -1 })),
  }
}

const after = (rounds: readonly string[]): ComparisonState => rounds.map(roundOf).reduce(afterRound, initialComparison)

void t.test('the suspects are the minority, and a round that lacks voters retains an earlier result', async t => {
  const cases: readonly (readonly [rounds: readonly string[], suspects: string, majority: string])[] = [
    [['000'], '', ''],
    [['010'], 's2', 's1 s3'],
    [['01002'], 's2 s5', 's1 s3 s4'],
    [['01'], 's1 s2', ''],
    [['012'], 's1 s2 s3', ''],
    [['01-'], 's1 s2', ''],
    [['0--'], '', ''],
    [['00c'], '', ''],
    [['0c-'], '', ''],
    [['001', '000'], '', ''],
    [['001', '00 '], '', ''],
    [['001', '0-0'], '', ''],
    [['001', '00-'], 's3', 's1 s2'],
    [['001', '00c'], 's3', 's1 s2'],
    [['001', '0-1'], 's3', 's1 s2'],
    [['001', '--1'], 's3', 's1 s2'],
    [['01-', '010'], 's2', 's1 s3'],
    [['01', '- '], '', ''],
  ]
  for (const [rounds, ...expected] of cases) {
    const { suspects = [], majority = [] } = after(rounds).difference ?? {}
    const names = [suspects, majority].map(voters => voters.map(({ node }) => node).join(' '))
    t.strictSame(names, expected, rounds.join(', '))
  }
})

void t.test('rounds are rare, unless one is incomplete or has found a difference', async t => {
  const cases: readonly (readonly [rounds: readonly string[], hashMs: number, delayMs: number])[] = [
    [['000'], 5, 6 * hourMs],
    [['-'], 0, 6 * hourMs],
    [['00-'], 5, 2000],
    [['00-', '00c', '0--'], 5, 8000],
    [Array.from({ length: 50 }, () => '00-'), 5, 6 * hourMs],
    [['00-'], 3000, 300_000],
    [['001'], 5, 10_000],
    [['001'], 3000, 300_000],
  ]
  for (const [rounds, hashMs, delayMs] of cases) t.equal(nextRoundDelay(after(rounds), hashMs), delayMs, rounds.join())
})

void t.test('only a majority of all voters shows whether the data of a server is damaged', async t => {
  // For each voter: `y` if it differs, `n` if it does not, and `?` if the round does not show that.
  const cases = [
    ['0', 'n'],
    ['01', '??'],
    ['000', 'nnn'],
    ['001', 'nny'],
    ['012', '???'],
    ['0-1', '???'],
    ['00-', 'nn?'],
    ['00c', 'nn?'],
    ['0011', '????'],
    ['001--', '?????'],
    ['00012', 'nnnyy'],
  ] as const
  for (const [text, expected] of cases) {
    const round = roundOf(text)
    const results = round.voters.map(({ id }) => differsFromMajority(round, id))
    t.equal(results.map(differs => (differs === undefined ? '?' : differs ? 'y' : 'n')).join(''), expected, text)
  }
})

void t.test('the monitor retries without a quorum, logs each change once, and stops when it is closed', async t => {
  const clock = new FakeClock()
  const log = new RecordingLog()
  let round: HashRound | undefined
  let attempts = 0
  const repaired: string[] = []
  const monitor = new HashMonitor({
    prepare: () => {
      attempts++
      return round ? Promise.resolve({ revision: 5, voters: round.voters }) : Promise.reject(new Error('no leader'))
    },
    hashOf: ({ id }) => Promise.resolve(round?.hashes.find(({ voter }) => voter.id === id)),
    onCompared: () => undefined,
    onRepaired: id => repaired.push(id),
    clock,
    log,
  })
  monitor.compareSoon()
  await clock.advance(1000)
  round = roundOf('001')
  await clock.advance(2000)
  t.strictSame(monitor.difference?.suspects, [{ id: 'id3', node: 's3' }])
  await clock.advance(10_000)
  t.strictSame(repaired, [])
  round = roundOf('000')
  await clock.advance(10_000)
  t.strictSame(repaired, ['id3'])
  t.equal(monitor.difference, undefined)
  t.strictSame([log.messages('error').length, log.messages('info').length], [1, 1])

  await clock.advance(6 * hourMs - 1)
  t.equal(attempts, 4)
  await clock.advance(1)
  t.equal(attempts, 5)
  monitor.close()
  monitor.compareSoon()
  t.equal(clock.pending, 0)
})
