import t, { type Test } from 'tap'
import { serveEnrollments } from '../../../src/setup/enrollment/server-enrollment.js'
import { memberAlive } from '../../../src/catalog/index.js'
import { errorMessage } from '../../../src/lib/errors.js'
import { openCatalog } from '../../catalog/samples.js'
import { fakeRpcServer, serverInfo } from '../../cluster/membership/samples.js'
import { FakeMembership } from '../../http/support/fake-membership.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { testIdentity } from '../../support/identity.js'
import { RecordingLog } from '../../support/recording-log.js'

const { keyring } = testIdentity()

/** Returns `ready`, or why a secured server with these changes creates no join token. */
async function prepare(t: Test, { acl = {}, identity = {}, primaryDatacenter = 'dc1' }) {
  const { catalog } = await openCatalog(t)
  await catalog.execute(memberAlive({ info: serverInfo('s1', 'a'), tags: {} }))
  const deps = {
    settings: settingsWith({ primaryDatacenter, acl: { ...settingsWith().acl, enabled: true, ...acl } }),
    identity: { keyring, verifyIncoming: true, verifyOutgoing: true, ...identity },
    rpcServer: fakeRpcServer().server,
    clock: new FakeClock(),
    log: new RecordingLog(),
  } as unknown as Parameters<typeof serveEnrollments>[0]
  try {
    serveEnrollments(deps, catalog, new FakeMembership()).prepare()
    return 'ready'
  } catch (error) {
    return errorMessage(error)
  }
}

void t.test('join tokens need ACLs, enforced encryption and local tokens', async t => {
  t.equal(await prepare(t, {}), 'ready')
  t.match(await prepare(t, { acl: { enabled: false } }), /ACLs are disabled/)
  t.match(await prepare(t, { identity: { keyring: undefined } }), /no encryption key/)
  t.match(await prepare(t, { identity: { verifyIncoming: false } }), /rejects plaintext/)
  t.match(await prepare(t, { identity: { verifyOutgoing: false } }), /rejects plaintext/)
  t.match(await prepare(t, { primaryDatacenter: 'dc0' }), /local tokens in a secondary/)
  t.equal(await prepare(t, { primaryDatacenter: 'dc0', acl: { enableTokenReplication: true } }), 'ready')
})
