// @requires linux
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import {
  isClusterOnlyError,
  revertToSingleServer,
  type RevertDeps,
} from '../../../src/app/roles/revert-to-single-server.js'
import { decideToBootstrap } from '../../../src/cluster/index.js'
import { MusterError } from '../../../src/lib/errors.js'
import { uuid } from '../../catalog/samples.js'
import type { Files } from '../../declared/datacenter.js'
import { TestLogHub } from '../../http/support/log-hub.js'
import { etcdData, startConfig } from '../start-config.js'

const store: Files = { 'store/move-to-etcd': '' }

/** Returns whether a server went back to its own store, and whether it still has etcd's data. */
function revert(t: Test, { data = store, written = {}, isBootstrapping = true }) {
  const config = startConfig(t, { server: true, ...written }, { ...etcdData, ...data })
  const { dataDir } = config.settings
  if (isBootstrapping) decideToBootstrap(dataDir, uuid('a'))
  const moveFailures = { reverted: () => ({ cause: '', remedy: '' }) } as unknown as RevertDeps['moveFailures']
  const hasReverted = revertToSingleServer({ config, logs: new TestLogHub(), moveFailures }, new Error('failed'))
  return [hasReverted, Object.keys(etcdData).every(name => fs.existsSync(path.join(dataDir, name)))]
}

void t.test("etcd's data is discarded only during a move, while the previous store can still serve", async t => {
  t.strictSame(revert(t, {}), [true, false])
  t.strictSame(revert(t, { isBootstrapping: false }), [false, true], 'the cluster may have accepted writes')
  t.strictSame(revert(t, { data: {} }), [false, true], 'there is no previous store')
  t.strictSame(revert(t, { written: { bootstrap_expect: 3 } }), [false, true], 'the settings require a cluster')
})

void t.test("another agent's lock, or an error outside etcd, does not abandon a move", async t => {
  const codes = ['ETCD_EXITED', 'ETCD_LOCKED', 'DATA_DIR']
  t.strictSame(
    codes.filter(code => isClusterOnlyError(new MusterError(code, ''))),
    ['ETCD_EXITED'],
  )
})
