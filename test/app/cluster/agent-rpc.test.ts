import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { openClusterKey } from '../../../src/app/cluster/agent-rpc.js'
import type { Settings } from '../../../src/config/index.js'
import { settingsWith } from '../../http/support/settings.js'
import { assertPrivateMode } from '../../support/file-mode.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const { acl } = settingsWith({})
const serverWithAcls = (dataDir: string): Settings =>
  settingsWith({ dataDir, server: true, acl: { ...acl, enabled: true } })

function proofOf(settings: Settings, inCatalog?: string): string {
  const key = openClusterKey(settings, new RecordingLog())
  key.setSource(() => inCatalog)
  return key.prove('method', {})
}

void t.test('a restarted server has the cluster key, from a private file, before its catalog is loaded', async t => {
  const settings = serverWithAcls(temporaryDirectory(t))
  t.equal(proofOf(settings), '')
  const proof = proofOf(settings, 'secret')
  t.not(proof, '')
  t.equal(proofOf(settings), proof)
  assertPrivateMode(t, path.join(settings.dataDir, 'cluster-key'))
})

void t.test('a client agent, or a server without ACLs, does not write the cluster key', async t => {
  const settings = serverWithAcls(temporaryDirectory(t))
  proofOf({ ...settings, server: false }, 'secret')
  proofOf({ ...settings, acl: { ...acl, enabled: false } }, 'secret')
  t.strictSame(fs.readdirSync(settings.dataDir), [])
})
