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
import { run } from './requests.js'

async function open(t: Test) {
  const clock = new FakeClock()
  const { catalog } = await openCatalog(t, { clock, store: openMemoryStore({ clock }) })
  const reaper = startEnrollmentReaper({ catalog, clock, reconnectTimeout: minutes(10), log: new RecordingLog() })
  t.teardown(() => {
    reaper.close()
  })
  return { catalog, clock, ephemeral: await addJoinToken(catalog, { ephemeral: true }) }
}

void t.test('an ephemeral machine loses its tokens when its member is reaped, and not when it leaves', async t => {
  const { catalog, clock, ephemeral } = await open(t)
  const [machine, permanent] = [newMachine('ephemeral'), newMachine('permanent')]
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

void t.test('an ephemeral machine that is no member yet, as after a restore, has the reconnect timeout', async t => {
  const { catalog, clock, ephemeral } = await open(t)
  const machine = newMachine('n1')
  await tryEnroll(catalog, machine, ephemeral)
  await pass(clock, minutes(9))
  t.ok(hasTokens(catalog, machine))
  await pass(clock, minutes(4))
  t.notOk(hasTokens(catalog, machine))
})

void t.test("an ephemeral machine loses its tokens at once with its own member, but not its predecessor's", async t => {
  const { catalog, clock } = await open(t)
  const [previous, machine] = [newMachine('n1'), newMachine('n1')]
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
