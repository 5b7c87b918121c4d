import type { Test } from 'tap'
import t from 'tap'
import { startEnrollmentReaper } from '../../../src/acl/store/index.js'
import { memberLeft } from '../../../src/catalog/index.js'
import { hours, minutes } from '../../../src/lib/time/duration.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { openCatalog } from '../../catalog/samples.js'
import { pass } from '../../cluster/membership/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { addJoinToken, addMember, hasTokens, newMachine, tryEnroll } from './enrollments.js'
import { addToken, run } from './requests.js'

async function open(t: Test) {
  const clock = new FakeClock()
  const { catalog } = await openCatalog(t, { clock, store: openMemoryStore({ clock }) })
  const settings = { datacenter: 'dc1', isSecondary: false, reconnectTimeout: hours(1) }
  const reaper = startEnrollmentReaper({ ...settings, catalog, clock, log: new RecordingLog() })
  t.teardown(() => {
    reaper.close()
  })
  return { catalog, clock, ephemeral: await addJoinToken(catalog, { ephemeral: true }) }
}

void t.test('an ephemeral machine loses its tokens when its member is reaped, and not when it leaves', async t => {
  const { catalog, clock, ephemeral } = await open(t)
  const machine = newMachine('ephemeral')
  const permanent = newMachine('permanent')
  await tryEnroll(catalog, machine, ephemeral)
  await tryEnroll(catalog, permanent, await addJoinToken(catalog))
  for (const one of [machine, permanent]) await addMember(catalog, one)
  await pass(clock, 2000)
  for (const { nodeId } of [machine, permanent]) await run(catalog, memberLeft(nodeId, hours(1)))
  await pass(clock, minutes(20))
  t.ok(hasTokens(catalog, machine))
  for (const { nodeId } of [machine, permanent]) await run(catalog, memberLeft(nodeId, undefined))
  await pass(clock, 2000)
  t.strictSame([hasTokens(catalog, machine), hasTokens(catalog, permanent)], [false, true])
  t.equal(await tryEnroll(catalog, newMachine('ephemeral'), ephemeral), 'new', 'its name is free')
  await pass(clock, minutes(20))
  t.ok(hasTokens(catalog, permanent))
})

void t.test(
  'an ephemeral machine has ten minutes to become a member, and the reconnect timeout after a restore',
  async t => {
    const { catalog, clock, ephemeral } = await open(t)
    const recent = newMachine('n1')
    const restored = newMachine('n2')
    await tryEnroll(catalog, recent, ephemeral, { now: clock.now() })
    await tryEnroll(catalog, restored, ephemeral, { now: clock.now() - hours(1) })
    for (const [waited, expected] of [
      [9, [true, true]],
      [4, [false, true]],
      [45, [false, true]],
      [5, [false, false]],
    ] as const) {
      await pass(clock, minutes(waited))
      t.strictSame([hasTokens(catalog, recent), hasTokens(catalog, restored)], expected)
    }
  },
)

void t.test('an enrollment from a clock that was ahead does not count as recent', async t => {
  const { catalog, clock, ephemeral } = await open(t)
  const restored = newMachine('n1')
  await tryEnroll(catalog, restored, ephemeral, { now: clock.now() + hours(24) })
  await pass(clock, minutes(13))
  t.ok(hasTokens(catalog, restored))
})

void t.test('an ephemeral machine also loses the tokens that have replaced those of its enrollment', async t => {
  const { catalog, clock, ephemeral } = await open(t)
  await tryEnroll(catalog, newMachine('n1'), ephemeral, { now: clock.now() })
  await addToken(catalog, { binding: { node: 'n1', datacenter: 'dc1' } })
  await pass(clock, minutes(13))
  t.strictSame(catalog.tokens.all(), [])
})

void t.test("an ephemeral machine loses its tokens at once with its own member, but not its predecessor's", async t => {
  const { catalog, clock } = await open(t)
  const previous = newMachine('n1')
  const machine = newMachine('n1')
  await addMember(catalog, previous)
  await run(catalog, memberLeft(previous.nodeId, hours(1)))
  await tryEnroll(catalog, machine, await addJoinToken(catalog, { ephemeral: true, node: 'n1' }))
  await pass(clock, 2000)
  await run(catalog, memberLeft(previous.nodeId, undefined))
  await pass(clock, 2000)
  t.ok(hasTokens(catalog, machine))
  await addMember(catalog, machine)
  await pass(clock, 2000)
  await run(catalog, memberLeft(machine.nodeId, undefined))
  await pass(clock, 2000)
  t.notOk(hasTokens(catalog, machine))
})
