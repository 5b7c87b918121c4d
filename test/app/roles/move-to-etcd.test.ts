// @requires linux
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { moveMarker } from '../../../src/app/startup/role-file.js'
import { acceptSecondServer } from '../../../src/app/roles/move-to-etcd.js'
import { errorMessage } from '../../../src/lib/errors.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { maxRequestBytes } from '../../../src/store/etcd/supervisor/index.js'
import { openCatalog, uuid } from '../../catalog/samples.js'
import { agentInfo } from '../../cluster/membership/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { loopbackAddress } from '../../support/loopback-address.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { startConfig } from '../start-config.js'

type Handler = (body: unknown, caller: unknown) => Promise<unknown>

/** Returns a single server's response to a second one, and whether it has recorded the move. */
async function join(t: Test, { bytesOverQuota = 0, valueBytes = 0 }) {
  const program = path.join(temporaryDirectory(t), 'etcd')
  fs.writeFileSync(program, '#!/bin/sh\necho "etcd Version: 3.5.21"\n', { mode: 0o700 })
  const written = { server: true, bootstrap: true, bind_addr: await loopbackAddress(), store: { etcd: { program } } }
  const config = startConfig(t, written, { 'store/data.mdb': '' })
  const { settings } = config
  fs.truncateSync(path.join(settings.dataDir, 'store/data.mdb'), settings.etcd.quotaBytes + bytesOverQuota)
  const { catalog } = await openCatalog(t)
  t.capture(catalog.kv, 'below', () => [{ key: 'large', value: Buffer.alloc(valueBytes) }])
  const handlers: Handler[] = []
  const handle = (_method: unknown, _requirements: unknown, handler: Handler) => handlers.push(handler)
  acceptSecondServer({
    settings,
    config,
    nodeId: uuid('a'),
    rpc: { server: { ports: { lan: 8301, wan: 8302 }, handle } },
    catalog,
    moveFailures: {},
    clock: new FakeClock(),
    log: new RecordingLog(),
    restart: () => undefined,
  } as unknown as Parameters<typeof acceptSecondServer>[0])
  const server = agentInfo('second', 'b', { server: true })
  const request = { server, peerUrl: 'http://10.0.0.2:8300', token: 'attempt', etcd: '3.5.0' }
  const response = await handlers[0]?.(request, { authorize: () => unrestrictedCaller }).then(
    () => 'moving',
    errorMessage,
  )
  return { response, isMoving: fs.existsSync(moveMarker(settings.dataDir)) }
}

void t.test('a single server moves to etcd only if its store and each of its keys fit', async t => {
  t.strictSame(await join(t, { valueBytes: maxRequestBytes - 1 }), { response: 'moving', isMoving: true })
  t.match(await join(t, { bytesOverQuota: 1 }), { response: /exceeds store.etcd.quota/, isMoving: false })
  t.match(await join(t, { valueBytes: maxRequestBytes }), { response: /its key "large" has/, isMoving: false })
})
