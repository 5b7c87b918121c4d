import { X509Certificate } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { openIdentities } from '../../../src/app/cluster/identity.js'
import { takeNewNodeId } from '../../../src/app/cluster/new-node-id.js'
import { openProbeKey, probeKeyFile } from '../../../src/app/cluster/probe-key.js'
import type { Settings } from '../../../src/config/index.js'
import { readEncryptionKey } from '../../../src/lib/tls/encryption-key.js'
import { CertificateFileIdentity } from '../../../src/lib/tls/file-identity.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { assertPrivateMode } from '../../support/file-mode.js'
import { testKeys } from '../../support/identity.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const { joinKey } = readEncryptionKey(testKeys.one)
const { encryption, tls, autoEncrypt } = settingsWith()
const log = new RecordingLog()

function identityOf(encrypt: string, settings: Partial<Settings>) {
  const deps = { nodeId: 'a', clock: new FakeClock(), log, files: { options: {} }, tokens: { agent: '' } }
  const encrypted = { ...encryption, encrypt, encryptVerifyIncoming: true, encryptVerifyOutgoing: true }
  return openIdentities(
    settingsWith({ dataDir: '', hasNoRole: false, encryption: encrypted, ...settings }),
    deps as unknown as Parameters<typeof openIdentities>[1],
  ).agent
}

void t.test("only a server with the full key presents a server's certificate", async t => {
  const issuerOf = (encrypt: string, settings: Partial<Settings>) =>
    new X509Certificate(String(identityOf(encrypt, settings).options('agents').cert)).issuer
  t.match(issuerOf(testKeys.one, { server: true }), /muster servers/)
  t.match(issuerOf(testKeys.one, { server: false }), /muster members/)
  t.match(issuerOf(joinKey, { server: false }), /muster members/)
  t.match(issuerOf(joinKey, { server: true, hasNoRole: true }), /muster members/)
  t.throws(() => identityOf(joinKey, { server: true }), /has only a join key/)
})

void t.test('a key does not replace the certificate files that the settings require', async t => {
  const usesFiles = (settings: Partial<Settings>) =>
    identityOf(testKeys.one, settings) instanceof CertificateFileIdentity
  t.notOk(usesFiles({}))
  for (const rule of ['verifyIncoming', 'verifyOutgoing'])
    t.ok(usesFiles({ tls: { ...tls, internalRpc: { ...tls.internalRpc, [rule]: true } } }), rule)
  for (const flag of ['tls', 'allowTls']) t.ok(usesFiles({ autoEncrypt: { ...autoEncrypt, [flag]: true } }), flag)
})

void t.test('the probe key survives a restart, and a damaged one is replaced', async t => {
  const settings = settingsWith({ dataDir: temporaryDirectory(t) })
  const first = openProbeKey({ settings, log })
  t.equal(openProbeKey({ settings, log }), first)
  assertPrivateMode(t, probeKeyFile(settings.dataDir))
  fs.writeFileSync(probeKeyFile(settings.dataDir), 'a')
  t.equal(openProbeKey({ settings, log }).length, first.length)
})

void t.test("a clone discards its original's identity once, and never a configured node ID", async t => {
  const dataDir = temporaryDirectory(t, { 'node-id': 'original', 'probe-key': 'original' })
  const steps: string[] = []
  const nodeId = () => fs.readFileSync(path.join(dataDir, 'node-id'), 'utf8')
  const cloneWith = (configured: string) =>
    takeNewNodeId({
      settings: settingsWith({ dataDir, nodeId: configured }),
      nodeId: 'original',
      persistence: { moveInheritedTo: () => Promise.resolve(steps.push(`moved from ${nodeId()}`)) },
      restart: () => steps.push('restarted'),
      clock: new FakeClock(),
      log,
    })
  cloneWith('configured')('in use')
  t.strictSame(steps, [])
  const onRejected = cloneWith('')
  onRejected('in use')
  onRejected('in use')
  await until('it restarts', () => steps.includes('restarted'))
  t.strictSame([steps, fs.readdirSync(dataDir)], [['moved from original', 'restarted'], ['node-id']])
  t.not(nodeId(), 'original')
})
