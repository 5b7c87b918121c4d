// @requires coreutils
import t from 'tap'
import { SecretValues } from '../../src/lib/text/secret-values.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingLog } from '../support/recording-log.js'
import { until } from '../support/until.js'
import { runLookup, newAutoJoin, scriptEntry } from './lookups.js'

const count = (addresses: readonly string[]): Promise<number> => Promise.resolve(addresses.length)

void t.test('an exec= entry in retry_join returns the addresses that its program prints', async t => {
  const { entry } = scriptEntry(t, `echo note > /dev/stderr; printf '"10.0.0.2"\\t10.0.0.1\\r\\n%s\\n' "$*"`)
  t.strictSame(await runLookup(t, `${entry}  10.0.0.1 [fd00::1]:7000 2001:db8:1:2:3:4:5:6`), [
    ...['10.0.0.1', '10.0.0.2', '2001:db8:1:2:3:4:5:6', '[fd00::1]:7000'],
  ])
  t.equal((await runLookup(t, scriptEntry(t, 'seq -f 10.0.0.%g 200').entry)).length, 64)
})

void t.test('the error of an exec= entry in retry_join describes how its program failed', async t => {
  for (const [script, message] of [
    ['echo 10.0.0.1; echo access denied >&2; exit 3', 'exec=/bin/sh: the program exited with code 3: access denied'],
    ['true', 'no addresses were found'],
    ['echo 10.0.0.1 None', 'must print IP addresses, found None'],
    ['kill -9 $$', 'killed by SIGKILL'],
    ['head -c 2000000 /dev/zero', 'printed more than 1048576 bytes'],
    ['seq 10000 >&2; exit 1', /^exec=.{495} \.\.\. .{495}10000$/],
  ] as const)
    await t.rejects(runLookup(t, scriptEntry(t, script).entry), { message }, script)
  await t.rejects(runLookup(t, 'exec=/no/such/program'), { message: 'cannot start the program (ENOENT)' })
  await t.rejects(runLookup(t, 'exec=echo $(id);'), { message: 'found $(id);' }, 'there is no shell')
})

void t.test('a failed auto-join lookup is logged without secrets, and other entries are still joined', async t => {
  const log = new RecordingLog()
  const secrets = new SecretValues()
  const failing = scriptEntry(t, 'echo "$*" >&2; exit 1')
  secrets.add('from-a-file')
  const autoJoin = newAutoJoin(t, [`${failing.entry} --token Zq9Xw7 from-a-file`, 'exec=echo ::1'], { log, secrets })
  t.equal(await autoJoin.join(['a', 'b'], count), 3)
  const error = 'exec=/bin/sh: the program exited with code 1: --token <hidden> <hidden>'
  t.strictSame(autoJoin.failures, [error])
  t.match(
    log.lines.filter(({ level }) => level === 'warn'),
    [{ message: 'auto-join lookup failed', fields: { error } }],
  )
  failing.write('echo 10.0.0.1')
  t.equal(await autoJoin.join([], count), 2)
  t.strictSame(autoJoin.failures, [])
})

void t.test('a hanging auto-join lookup does not delay joining plain addresses, and is canceled on close', async t => {
  const hanging = scriptEntry(t, 'sleep 600')
  const autoJoin = newAutoJoin(t, [hanging.entry])
  const joined: string[] = []
  const attempt = autoJoin.join(['a'], addresses => Promise.resolve(joined.push(...addresses)))
  await until('the program runs', hanging.runs)
  t.strictSame(joined, ['a'])
  autoJoin.close()
  t.equal(await attempt, 1)
  t.strictSame(autoJoin.failures, [])
})

void t.test('repeated auto-join lookups back off with jitter, and the delay resets after a quiet period', async t => {
  const clock = new FakeClock()
  const autoJoin = newAutoJoin(t, ['exec=echo ::1'], { clock, interval: 8000, random: () => 0.5 })
  const times: number[] = []
  const join = (): Promise<number> => Promise.resolve(times.push(clock.monotonic()))
  autoJoin.rejoin(join)
  t.equal(clock.pending, 0, 'no lookup is scheduled before the first join')
  const expectLookupAfter = async (start: () => unknown): Promise<void> => {
    const before = times.length
    for (start(); clock.pending === 0; start()) await clock.advance(250)
    while (clock.pending > 0) await clock.advance(250)
    await until('the lookup is done', () => times.length > before)
    await clock.advance(0)
  }
  const rejoin = (): void => {
    autoJoin.rejoin(join)
  }
  await expectLookupAfter(() => autoJoin.join([], join))
  for (let round = 0; round < 4; round++) await expectLookupAfter(rejoin)
  await clock.advance(100_000)
  await expectLookupAfter(rejoin)
  t.strictSame(
    times.map((time, at) => time - (times[at - 1] ?? 0)),
    [250, 1000 + 500, 2000 + 1000, 4000 + 2000, 8000 + 2000, 100_000 + 250],
  )
})

void t.test("a failed lookup's error masks a bare secret from its entry, and a token in a URL", async t => {
  const failing = scriptEntry(t, 'echo "bad $2 at /v1/nodes?token=Kp4Jm2" >&2; exit 1')
  const autoJoin = newAutoJoin(t, [`${failing.entry} --password Zq9Xw7`])
  await autoJoin.join(['a'], count)
  t.match(autoJoin.failures, ['bad <hidden> at /v1/nodes?token=<hidden>'])
})
