import t from 'tap'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { findSynced } from '../../../src/agent/sync/compare.js'
import { deregister } from '../../../src/catalog/index.js'
import { runAtOnce } from '../../../src/lib/async/in-slices.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { check, putWithChecks, service } from '../definitions.js'
import { syncing } from '../syncing.js'

t.test('a full sync finds the synced entries in slices', async t => {
  const { catalog, local, sync, target } = await syncing(t)
  for (let at = 0; at < 300; at++) putWithChecks(local, service(`s${at}`), apiOrigin)
  local.putCheck(check('up'), apiOrigin)
  local.putCheck(check('disk'), apiOrigin)
  await sync.start()
  await sync.stop()
  await catalog.execute(deregister({ node: 'n1', serviceId: 's7' }))
  local.setStatus('up', 'passing', '')

  const work = findSynced(local, await target.read('n1', ''), 'n1', false)
  t.equal(work.next().done, false)
  const { services, checks } = runAtOnce(work)
  t.strictSame([services.size, services.has('s7'), [...checks]], [299, false, ['disk']])
})

t.test('a local change during a full sync is synced, and is not reported as a change by someone else', async t => {
  const { catalog, local, log, sync } = await syncing(t)
  local.putCheck(check('up'), apiOrigin)
  await sync.start()
  await sync.pushed()
  await nextTurn()

  sync.syncFullNow()
  local.setStatus('up', 'passing', '')
  await sync.pushed()

  t.equal(catalog.checks.get('n1', 'up')?.status, 'passing')
  t.strictSame(log.messages('warn'), [])
})
