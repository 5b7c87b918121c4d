import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { openEnroller } from '../../../src/app/roles/enrolling-role.js'
import { readEnrollment } from '../../../src/setup/enrollment/enrollment-file.js'
import { enrollmentRequest, type EnrollmentRequest } from '../../../src/cluster/enrollment/messages.js'
import type { Settings } from '../../../src/config/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { MusterError } from '../../../src/lib/errors.js'
import { readEncryptionKey } from '../../../src/lib/tls/index.js'
import { formatJoinString, newJoinSecret } from '../../../src/model/acl/join-string.js'
import { newMachine } from '../../acl/store/enrollments.js'
import { testIdentity, testKeys } from '../../support/identity.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { until } from '../../support/until.js'
import { startConfig } from '../../app/start-config.js'

const key = readEncryptionKey(testKeys.one)
const { nodeId, secrets } = newMachine('web')
const grant = {
  key: key.joinKey,
  servers: ['127.0.0.1:1'],
  datacenter: 'dc1',
  primaryDatacenter: 'dc1',
  domain: 'consul',
  defaultPolicy: 'deny',
  downPolicy: 'deny',
  enableKeyListPolicy: false,
  enableTokenReplication: false,
}
const enrollment = { ...grant, node: 'web', server: false, address: '127.0.0.1', secrets }

interface Machine {
  readonly settings?: Partial<Settings>
  readonly ownKey?: string
  readonly leader?: string
  readonly loaded?: boolean
  /** The code with which the agent's token fails to resolve. */
  readonly tokenError?: string
  /** The code with which the server rejects the first request. */
  readonly rejection?: string
  readonly granted?: Partial<typeof grant>
}

/** An enrolled client agent without a leader, and a server that records the requests to enroll. */
async function open(
  t: Test,
  { settings, ownKey = testKeys.one, leader = '', loaded = false, tokenError, rejection, granted }: Machine,
) {
  const requests: EnrollmentRequest[] = []
  const rpc = testRpcServer({ secured: { identity: testIdentity(), handshakeMs: 60_000 } })
  rpc.handleEnrollments(async body => {
    if (requests.push(enrollmentRequest(body)) === 1 && rejection !== undefined)
      throw new MusterError(rejection, 'rejected', { status: 409 })
    return { ...grant, ...granted }
  })
  await rpc.start()
  t.teardown(() => rpc.close())
  const addresses = [`127.0.0.1:${rpc.ports.lan}`]
  const token = (server = false) =>
    formatJoinString({ server, ca: key.servers.publicKey, secret: newJoinSecret(), addresses })
  const config = startConfig(t, {}, { 'enrollment.json': enrollment, 'join.token': token() })
  const { dataDir, cluster } = config.settings
  const joinTokenFile = path.join(dataDir, 'join.token')
  const deps = {
    settings: { ...config.settings, joinTokenFile, cluster: { ...cluster, retryJoin: [] }, ...settings },
    nodeId,
    identities: { agent: { keyring: { keys: [readEncryptionKey(ownKey)] } } },
    tokens: secrets,
    rpc: { server: rpc },
    problems: new Set(),
    closers: { own: (_name: string, resource: { close(): Promise<void> }) => t.teardown(() => resource.close()) },
    clock: systemClock,
    random: () => 0.5,
    log: new RecordingLog(),
  }
  let isCached = leader !== ''
  const refresh = async () => (isCached = false)
  const of = async (): Promise<void> => {
    if (tokenError !== undefined && !isCached) throw new MusterError(tokenError, '')
  }
  const role = { catalog: { loaded }, membership: { leader: () => leader }, callers: { of, refresh } }
  const enroller = openEnroller(role as never, { ...deps, config, restart: () => undefined } as never)
  return {
    enroller,
    requests,
    dataDir,
    join: (server = false, given: string[] = []) => enroller.enroll(token(server), given),
  }
}

void t.test('an enrolled agent spends no join token unless the servers report its tokens as unknown', async t => {
  for (const machine of [{}, { tokenError: 'STORE_NO_LEADER' }]) {
    const { enroller, join, requests } = await open(t, machine)
    enroller.start()
    t.strictSame([await join(), requests], [false, []], JSON.stringify(machine))
  }
})

void t.test('an agent that has not noticed its removal yet enrolls when the operator requests it', async t => {
  const { join, requests } = await open(t, { tokenError: 'ACL_NOT_FOUND', leader: 's1' })
  t.strictSame([await join(), requests.length], [true, 1])
})

void t.test('a removed server enrolls again although its outdated catalog still has its tokens', async t => {
  for (const [leader, count] of [
    ['', 1],
    ['s1', 0],
  ] as const) {
    const { join, requests } = await open(t, {
      settings: { server: true },
      loaded: true,
      leader,
      rejection: 'REJECTED',
    })
    await join(true).catch(() => undefined)
    t.equal(requests.length, count)
  }
})

void t.test('a removed agent enrolls once, and persists its new secrets', async t => {
  const { join, requests, dataDir } = await open(t, { tokenError: 'ACL_NOT_FOUND' })
  t.strictSame([await join(), await join(), requests.length], [true, true, 1])
  t.not(requests[0]?.secrets.agent, secrets.agent)
  t.strictSame(readEnrollment(dataDir)?.secrets, requests[0]?.secrets)
})

void t.test("an agent's secrets are sent again only to its own cluster, under its own name", async t => {
  for (const [machine, isReused] of [
    [{}, true],
    [{ ownKey: testKeys.other }, false],
    [{ settings: { enrollment: 'pending' } }, false],
  ] as const) {
    const { enroller, requests } = await open(t, { ...machine, tokenError: 'ACL_NOT_FOUND' })
    enroller.start()
    await until('the agent has sent a request', () => requests.length > 0)
    t.equal(requests[0]?.secrets.agent === secrets.agent, isReused, JSON.stringify(machine))
  }
  for (const machine of [{ ownKey: testKeys.other }, { settings: { enrollment: 'pending' } }] as const) {
    const { join, requests } = await open(t, machine)
    t.equal(await join(), true)
    t.not(requests[0]?.secrets.agent, secrets.agent)
  }
})

void t.test('a server that enrolls as a client agent does not reuse its secrets', async t => {
  const { join, requests } = await open(t, { settings: { server: true } })
  t.equal(await join(), true)
  t.not(requests[0]?.secrets.agent, secrets.agent)
})

void t.test('a clone gets a new node ID, unless the ID is configured or belongs to an etcd member', async t => {
  const clone = { tokenError: 'ACL_NOT_FOUND', rejection: 'ENROLL_ID_IN_USE' }
  for (const machine of [
    { ...clone, rejection: 'ENROLL_NAME_IN_USE' },
    { ...clone, settings: { nodeId } },
    { ...clone, settings: { engine: 'etcd' } },
  ] as const) {
    const { join, dataDir } = await open(t, machine)
    await t.rejects(join(), { code: machine.rejection })
    t.notOk(fs.existsSync(path.join(dataDir, 'node-id')))
  }
  const { join, requests, dataDir } = await open(t, clone)
  await join()
  t.strictSame(
    requests.map(request => request.nodeId),
    [nodeId, fs.readFileSync(path.join(dataDir, 'node-id'), 'utf8')],
  )
})

void t.test(
  'an agent retains its node ID until an enrollment with a new one succeeds, and repeats that one',
  async t => {
    const machine = { tokenError: 'ACL_NOT_FOUND', rejection: 'ENROLL_ID_IN_USE', granted: { key: 'too short' } }
    const { join, requests, dataDir } = await open(t, machine)
    for (let attempt = 0; attempt < 2; attempt++) await t.rejects(join(), { code: 'ENROLL_UNFIT' })
    const [, newId] = requests.map(request => request.nodeId)
    t.strictSame(
      requests.map(request => request.nodeId),
      [nodeId, newId, newId],
    )
    t.notOk(fs.existsSync(path.join(dataDir, 'node-id')))
  },
)

void t.test('an argument that is no address is rejected before a server is contacted', async t => {
  const { join, requests, dataDir } = await open(t, { tokenError: 'ACL_NOT_FOUND' })
  const invalid = ['-wait', 'https://10.0.0.1:8301', '10.0.0.1:99999', 'a,b', '', 'exec=/bin/true', 'muster1_client_x']
  for (const address of invalid)
    await t.rejects(join(false, ['10.0.0.1', address]), { code: 'ENROLL_ADDRESS' }, address)
  t.strictSame([requests, readEnrollment(dataDir)], [[], enrollment])
})

void t.test('an enrollment with which the agent would not start is not persisted', async t => {
  const { join, dataDir } = await open(t, { tokenError: 'ACL_NOT_FOUND', granted: { key: 'too short' } })
  await t.rejects(join(), { code: 'ENROLL_UNFIT' })
  t.strictSame(readEnrollment(dataDir), enrollment)
})

void t.test('an agent starts although 0.4.0 has persisted an argument that is no address', async t => {
  const data = { 'enrollment.json': { ...enrollment, servers: ['10.0.0.1:8301', '-wait=15s', 'https://10.0.0.1'] } }
  t.strictSame(startConfig(t, {}, data).settings.cluster.retryJoin, ['10.0.0.1:8301'])
})
