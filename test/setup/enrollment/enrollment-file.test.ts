import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import {
  pendingEnrollment,
  persistEnrollment,
  persistPending,
  readEnrollment,
} from '../../../src/setup/enrollment/enrollment-file.js'
import { assertPrivateMode } from '../../support/file-mode.js'
import { testKeys } from '../../support/identity.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

function pendingSecrets(dataDir: string, node: string, ca: string) {
  const pending = pendingEnrollment(dataDir, node, ca)
  persistPending(dataDir, pending)
  return pending.secrets
}

void t.test('pending secrets are reused only for the same node name and cluster', async t => {
  const dataDir = temporaryDirectory(t)
  const first = pendingSecrets(dataDir, 'web', 'ca')
  assertPrivateMode(t, path.join(dataDir, 'enrollment-pending.json'))
  t.strictSame(pendingSecrets(dataDir, 'web', 'ca'), first)
  const ofClone = pendingSecrets(dataDir, 'clone', 'ca')
  t.not(ofClone.agent, first.agent)
  t.not(pendingSecrets(dataDir, 'clone', 'other ca').agent, ofClone.agent)
})

void t.test('an enrollment replaces the pending secrets, and a damaged one is an error', async t => {
  const dataDir = temporaryDirectory(t)
  const file = path.join(dataDir, 'enrollment.json')
  const enrollment = {
    node: 'web',
    server: false,
    key: testKeys.one,
    secrets: pendingSecrets(dataDir, 'web', 'ca'),
    address: '192.0.2.2',
    servers: ['192.0.2.1:8301'],
    datacenter: 'dc1',
    primaryDatacenter: 'dc1',
    domain: 'consul',
    defaultPolicy: 'deny',
    downPolicy: 'deny',
    enableKeyListPolicy: false,
    enableTokenReplication: false,
  } as const
  t.equal(readEnrollment(dataDir), undefined)
  persistEnrollment(dataDir, enrollment)
  t.strictSame([fs.readdirSync(dataDir), readEnrollment(dataDir)], [['enrollment.json'], enrollment])
  assertPrivateMode(t, file)
  for (const text of ['', '{}', fs.readFileSync(file, 'utf8').slice(0, -9)]) {
    fs.writeFileSync(file, text)
    t.throws(() => readEnrollment(dataDir), { code: 'ENROLLMENT_FILE' })
  }
})
