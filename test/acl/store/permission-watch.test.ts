import t from 'tap'
import { Catalog } from '../../../src/catalog/index.js'
import { PermissionWatch, TokenPermissions } from '../../../src/acl/store/index.js'
import { hours } from '../../../src/lib/time/duration.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { addToken, now } from './requests.js'

void t.test("a watch on an ACL token's permissions fires once when the token expires, and leaves no timer", async t => {
  const clock = new FakeClock()
  const catalog = await Catalog.open({ store: openMemoryStore({ clock }), clock })
  t.teardown(() => {
    catalog.close()
  })
  let time = now
  const permissions = new TokenPermissions({
    state: catalog,
    datacenter: 'dc1',
    defaultPolicy: 'deny',
    now: () => time,
  })
  const { secret } = await addToken(catalog, { expirationTime: now + hours(1) })
  const timers = clock.pending
  let calls = 0
  new PermissionWatch({ callerOf: one => permissions.of(one), catalog, clock }).once(
    permissions.of(secret),
    () => calls++,
  )
  await clock.advance(3000)
  t.equal(calls, 0)
  time += hours(1)
  await clock.advance(1100)
  t.equal(calls, 1)
  t.equal(clock.pending, timers)
})
