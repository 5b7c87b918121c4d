import assert from 'node:assert'
import t from 'tap'
import { maxJoinTokens } from '../../../src/acl/store/commands/join-token.js'
import { forgetEnrollment } from '../../../src/acl/store/commands/remove-machine.js'
import {
  deleteToken,
  enroll,
  joinTokenStatus,
  putJoinToken,
  revokeJoinToken,
  revokeMachine,
  updatePolicy,
  updateToken,
} from '../../../src/acl/store/index.js'
import {
  memberAlive,
  memberLeft,
  membersFailed,
  putDeclaredNode,
  register,
  type Catalog,
} from '../../../src/catalog/index.js'
import { nodeIdKey } from '../../../src/catalog/keys.js'
import { hours } from '../../../src/lib/time/duration.js'
import { declaredNodeId } from '../../../src/model/catalog/declared.js'
import { nodeData, openCatalog, raceWith, uuid } from '../../catalog/samples.js'
import { agentInfo } from '../../cluster/membership/samples.js'
import { EmptyArray } from '../../support/empty.js'
import {
  addJoinToken,
  addMember,
  defaultAddress as address,
  hasTokens,
  joinTokenRequest,
  newMachine,
  newSecrets,
  tryEnroll,
  type TestMachine,
} from './enrollments.js'
import { addPolicy, addRole, addToken, assertRejected, byName, now, run, tokenRequest } from './requests.js'

const dc1 = { datacenter: 'dc1', isSecondary: false }
const fail = (catalog: Catalog, { nodeId }: TestMachine) => run(catalog, membersFailed([nodeId], hours(72)))
const remove = (catalog: Catalog, { node, nodeId }: TestMachine, time = now) =>
  run(catalog, revokeMachine({ node, datacenter: 'dc1', isSecondary: false }, nodeId, time))

void t.test('an enrollment spends a use, and creates three tokens that are bound to the node', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog, { services: ['web', 'api', 'web'] })
  const machine = newMachine('web-1')
  const { revision } = catalog
  t.equal(await tryEnroll(catalog, machine, token), 'new')
  t.equal(catalog.revision, revision + 1, 'in one transaction')
  t.equal(catalog.joinTokens.get(token.id)?.used, 1)
  const [agent, files, dns] = Object.values(machine.secrets).map(secret => catalog.tokens.withSecret(secret))
  const common = { boundNode: 'web-1', boundDatacenter: 'dc1', policies: EmptyArray, local: false }
  t.match(agent, { ...common, nodeIdentities: [{ node: 'web-1', datacenter: 'dc1' }], serviceIdentities: EmptyArray })
  t.match(dns, { ...common, templatedPolicies: [{ template: 'builtin/dns' }] })
  t.match(files, common)
  t.strictSame(
    files?.serviceIdentities.map(({ service }) => service),
    ['web', 'api'],
  )
})

void t.test('without a list of services, machines share a policy whose edits last', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog)
  t.equal(await tryEnroll(catalog, newMachine('early'), token, { isSecondary: true }), 'ENROLL_NO_POLICY')
  await tryEnroll(catalog, newMachine('a'), token)
  const policy = catalog.policies.named('config-file-services')
  if (policy === undefined) throw new Error('no policy')
  await run(catalog, updatePolicy({ ...policy, rules: '' }))
  const machine = newMachine('b')
  await tryEnroll(catalog, machine, token, { isSecondary: true })
  t.match(catalog.tokens.withSecret(machine.secrets.config_file_service_registration), {
    policies: [policy.id],
    local: true,
  })
  t.equal(catalog.policies.get(policy.id)?.rules, '')
})

void t.test('a request whose response was lost can be repeated, also once the token is spent and expired', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog, { uses: 1, expirationTime: now + 1000 })
  const machine = newMachine('n1')
  await tryEnroll(catalog, machine, token)
  const { revision } = catalog
  t.equal(await tryEnroll(catalog, machine, token, { now: now + 5000 }), 'repeated')
  t.equal(catalog.revision, revision)
  for (const kind of ['agent', 'dns', 'config_file_service_registration'] as const) {
    const secrets = { ...machine.secrets, [kind]: newSecrets()[kind] }
    t.equal(await tryEnroll(catalog, { ...machine, secrets }, token), 'JOIN_TOKEN_USED', `another ${kind} secret`)
  }
  const expired = await addJoinToken(catalog, { expirationTime: now })
  t.equal(await tryEnroll(catalog, machine, expired), 'JOIN_TOKEN_EXPIRED', 'another token must be valid')
})

void t.test("a client's secrets and token never yield a server's enrollment", async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog)
  const spent = await addJoinToken(catalog, { server: true, uses: 1 })
  const machine = newMachine('n1')
  await tryEnroll(catalog, machine, token)
  await tryEnroll(catalog, newMachine('s2'), spent)
  t.equal(await tryEnroll(catalog, machine, { ...token, server: true }), 'JOIN_TOKEN_UNKNOWN')
  t.equal(await tryEnroll(catalog, newMachine('n2'), { ...token, server: true }), 'JOIN_TOKEN_UNKNOWN')
  t.equal(await tryEnroll(catalog, machine, spent), 'JOIN_TOKEN_USED')
  t.equal(await tryEnroll(catalog, machine, await addJoinToken(catalog, { server: true })), 'ENROLL_NAME_IN_USE')
})

const scopes = [
  [{ expirationTime: now + 1 }, 'n1', 'new'],
  [{ expirationTime: now }, 'n1', 'JOIN_TOKEN_EXPIRED'],
  [{ ca: 'the previous CA' }, 'n1', 'JOIN_TOKEN_ROTATED'],
  [{ nodePrefix: 'web-' }, 'WEB-1', 'new'],
  [{ nodePrefix: 'web-' }, 'db-web-1', 'JOIN_TOKEN_SCOPE'],
  [{ node: 'db1' }, 'DB1', 'new'],
  [{ node: 'db1' }, 'db10', 'JOIN_TOKEN_SCOPE'],
] as const

void t.test('a token enrolls only within its lifetime, encryption key and node names', async t => {
  for (const [scope, node, expected] of scopes) {
    const { catalog } = await openCatalog(t)
    const token = await addJoinToken(catalog, scope)
    t.equal(await tryEnroll(catalog, newMachine(node), token), expected, `${JSON.stringify(scope)} ${node}`)
  }
})

void t.test('concurrent machines get no more uses than a token has', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog, { uses: 3 })
  const machines = Array.from({ length: 6 }, (_, i) => newMachine(`n${i}`))
  await Promise.allSettled(machines.map(machine => tryEnroll(catalog, machine, token)))
  t.equal(machines.filter(machine => hasTokens(catalog, machine)).length, 3)
  t.equal(catalog.joinTokens.get(token.id)?.used, 3)
})

void t.test('a revoked token enrolls nothing, and its machines retain their tokens', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog)
  const machine = newMachine('n1')
  await tryEnroll(catalog, machine, token)
  t.equal(await run(catalog, revokeJoinToken(token.id)), true)
  t.equal(await run(catalog, revokeJoinToken(token.id)), false)
  t.equal(await tryEnroll(catalog, newMachine('n2'), token), 'JOIN_TOKEN_UNKNOWN')
  t.ok(hasTokens(catalog, machine))
})

void t.test("a machine cannot choose another token's secret", async t => {
  const { catalog } = await openCatalog(t)
  const { secret, accessor } = await addToken(catalog)
  const machine = newMachine('n1')
  const outcome = await tryEnroll(
    catalog,
    { ...machine, secrets: { ...machine.secrets, dns: secret as never } },
    await addJoinToken(catalog),
  )
  t.equal(outcome, 'ACL_INVALID')
  t.equal(catalog.tokens.withSecret(secret)?.accessor, accessor)
})

type Holder = (catalog: Catalog, holder: TestMachine) => Promise<unknown>
const enrolled =
  (server: boolean): Holder =>
  async (catalog, holder) =>
    tryEnroll(catalog, holder, await addJoinToken(catalog, { server }))
const failed =
  (server: boolean): Holder =>
  async (catalog, holder) => {
    await addMember(catalog, holder, server)
    await fail(catalog, holder)
  }
const left: Holder = async (catalog, holder) => {
  await addMember(catalog, holder)
  await run(catalog, memberLeft(holder.nodeId, hours(1)))
}
const declared: Holder = (catalog, { node }) => {
  const data = { node: nodeData({ node, id: declaredNodeId(node) }), services: [], checks: [] }
  return run(catalog, putDeclaredNode(data, { location: 'nodes.json:1' }))
}
const describedToken: Holder = (catalog, { node }) =>
  addToken(catalog, { description: `agent ${node} in dc1 (muster acl agent-tokens)` })

/** Who has the name, and whether a client's token for exactly that name replaces it. */
const holders: readonly [string, Holder, boolean][] = [
  ['an enrolled machine that has not joined yet', enrolled(false), true],
  ['a failed member', failed(false), true],
  ['a member that has left', left, true],
  ['a machine with tokens from acl agent-tokens', describedToken, true],
  ['a running member', addMember, false],
  ['an enrolled server', enrolled(true), false],
  ['a failed server', failed(true), false],
  ['a declared node', declared, false],
]

void t.test('a name in use needs a token for exactly that name, and its machine must have stopped', async t => {
  for (const [title, occupy, isReplaceable] of holders) {
    const { catalog } = await openCatalog(t)
    const holder = newMachine('db1')
    await occupy(catalog, holder)
    const any = await addJoinToken(catalog)
    const exact = await addJoinToken(catalog, { node: 'db1' })
    t.equal(await tryEnroll(catalog, newMachine('db1'), any), 'ENROLL_NAME_IN_USE', title)
    t.equal(await tryEnroll(catalog, newMachine('DB1'), any), 'ENROLL_NAME_IN_USE', `${title}, in upper case`)
    const stranger = { ...newMachine('db1'), nodeId: holder.nodeId }
    t.equal(await tryEnroll(catalog, stranger, any), 'ENROLL_NAME_IN_USE', `${title}, with its node ID`)
    t.equal(await tryEnroll(catalog, newMachine('db1'), exact), isReplaceable ? 'new' : 'ENROLL_NAME_IN_USE', title)
    if (isReplaceable) t.equal(catalog.tokens.all().length, 3, 'the tokens of the previous machine are deleted')
  }
})

void t.test('a member without tokens of its own can enroll under its name, but a copy of it cannot', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog)
  const member = newMachine('n1')
  await addMember(catalog, member)
  t.equal(await tryEnroll(catalog, { ...member, node: 'copy' }, token), 'ENROLL_ID_IN_USE')
  t.equal(await tryEnroll(catalog, member, token), 'new')
  await run(catalog, memberLeft(member.nodeId, undefined))
  t.equal(await tryEnroll(catalog, { ...newMachine('copy'), nodeId: member.nodeId }, token), 'ENROLL_ID_IN_USE')
})

void t.test('a removed machine loses its tokens, and returns only with a newer join token', async t => {
  const { catalog } = await openCatalog(t)
  // The clock of the server that creates the second token is ahead, and that of the last one is behind.
  const token = await addJoinToken(catalog)
  const unused = await addJoinToken(catalog, {}, now + 9000)
  const machine = newMachine('n1')
  const other = newMachine('n2')
  for (const one of [machine, other]) await tryEnroll(catalog, one, token)
  t.equal((await remove(catalog, machine, now + 1000)).deleted.length, 3)
  t.strictSame([hasTokens(catalog, machine), hasTokens(catalog, other)], [false, true])
  for (const older of [token, unused]) {
    t.equal(await tryEnroll(catalog, machine, older), 'ENROLL_REMOVED')
    t.equal(await tryEnroll(catalog, newMachine('N1'), older), 'ENROLL_REMOVED', 'with an emptied data directory')
    t.equal(await tryEnroll(catalog, { ...machine, node: 'clone' }, older), 'ENROLL_ID_IN_USE', 'its ID, in an image')
  }
  t.equal(await tryEnroll(catalog, newMachine('clone'), token), 'new', 'a machine of that image, with a new ID')
  await run(catalog, revokeJoinToken(token.id))
  await addJoinToken(catalog, { hash: token.hash }, now + 20_000)
  t.equal(await tryEnroll(catalog, machine, token), 'ENROLL_REMOVED', 'its own token, declared again')
  t.equal(await tryEnroll(catalog, machine, await addJoinToken(catalog, {}, now)), 'new')
})

void t.test('after a total loss, a newer machine enrolls again with the secrets that it has', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog)
  const older = newMachine('older')
  const removed = newMachine('removed')
  const newer = newMachine('newer')
  for (const machine of [older, removed]) await tryEnroll(catalog, machine, token)
  await remove(catalog, removed)
  const { entries } = await catalog.save()
  await tryEnroll(catalog, newer, token)
  await catalog.restore(entries)
  t.equal(hasTokens(catalog, newer), false)
  t.equal(await tryEnroll(catalog, newer, token), 'new')
  t.equal(await tryEnroll(catalog, older, token), 'repeated')
  t.equal(await tryEnroll(catalog, removed, token), 'ENROLL_REMOVED')
})

void t.test('a join token with a name that could change an ACL rule is rejected', async t => {
  const { catalog } = await openCatalog(t)
  const rule = 'must start with a letter or digit, and have at most 253 letters, digits, "-", "_" and "."'
  for (const [scope, message] of [
    [{ services: ['web" {} acl = "write'] }, String.raw`the service name "web\" {} acl = \"write" ${rule}`],
    [{ nodePrefix: '*' }, `the node prefix "*" ${rule}`],
    [{ node: 'a\n' }, String.raw`the node name "a\n" ${rule}`],
    [{ node: 'a', nodePrefix: 'b' }, 'a join token is for one node or for a prefix, not both'],
    [{ uses: -1 }, 'the number of uses must be at least 0, found -1'],
  ] as const)
    await assertRejected(catalog, putJoinToken(joinTokenRequest(scope), now), message, 400)
  t.strictSame(catalog.joinTokens.all(), [])
})

void t.test('expired join tokens are deleted after a week, or when there is no room', async t => {
  const { catalog } = await openCatalog(t)
  const expired = await addJoinToken(catalog, { expirationTime: now })
  const recent = await addJoinToken(catalog, { expirationTime: now + hours(24) }, now + hours(167))
  t.equal(catalog.joinTokens.all().length, 2)
  const later = now + hours(168)
  await Promise.all(Array.from({ length: maxJoinTokens - 2 }, () => addJoinToken(catalog, { uses: 1 }, now)))
  await run(catalog, revokeJoinToken(catalog.joinTokens.all().find(one => !('expirationTime' in one))?.id ?? ''))
  await addJoinToken(catalog, {}, later)
  t.strictSame([catalog.joinTokens.get(expired.id), catalog.joinTokens.get(recent.id)?.id], [undefined, recent.id])
  for (let i = 0; i < 2; i++) await addJoinToken(catalog, {}, later)
  t.equal(catalog.joinTokens.get(recent.id), undefined)
  await assertRejected(
    catalog,
    putJoinToken(joinTokenRequest(), later),
    'there are 1000 valid join tokens already',
    409,
  )
})

void t.test('a machine cannot enroll with the name of a node that was registered through the API', async t => {
  const { catalog } = await openCatalog(t)
  await run(catalog, register({ node: 'db', address: '192.0.2.9' }))
  t.equal(await tryEnroll(catalog, newMachine('db'), await addJoinToken(catalog)), 'ENROLL_NAME_IN_USE')
})

void t.test('the node ID of a member without a probe key proves nothing', async t => {
  const { catalog } = await openCatalog(t)
  const machine = newMachine('old')
  const token = await addJoinToken(catalog)
  await run(catalog, memberAlive({ info: agentInfo('old', '1', { id: machine.nodeId }), tags: {} }))
  t.equal(await tryEnroll(catalog, machine, token), 'ENROLL_NAME_IN_USE')
  await run(catalog, memberLeft(machine.nodeId, hours(1)))
  t.equal(await tryEnroll(catalog, machine, token), 'ENROLL_NAME_IN_USE')
})

void t.test('an enrollment loses a race for the last use, for the name, or against a revocation', async t => {
  const { catalog } = await openCatalog(t)
  const enrollWith = ({ hash }: { readonly hash: string }, node: string) =>
    enroll({ ...newMachine(node), address, hash, server: false }, { ca: 'the CA', isSecondary: false, now })
  const services = ['web']
  const once = await addJoinToken(catalog, { services, uses: 1 })
  const first = await addJoinToken(catalog, { services })
  const second = await addJoinToken(catalog, { services })
  t.equal(await raceWith(catalog, enrollWith(once, 'a'), enrollWith(once, 'b')), 'JOIN_TOKEN_USED')
  t.equal(await raceWith(catalog, enrollWith(first, 'c'), enrollWith(second, 'c')), 'ENROLL_NAME_IN_USE')
  t.equal(await raceWith(catalog, enrollWith(first, 'd'), revokeJoinToken(first.id)), 'JOIN_TOKEN_UNKNOWN')
  const removal = revokeMachine({ node: 'e', datacenter: 'dc1', isSecondary: false }, '', now)
  t.match(await raceWith(catalog, removal, enrollWith(second, 'e')), { deleted: { length: 3 } })
})

void t.test('an enrollment is not forgotten if its machine is a member or has enrolled again', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog, { node: 'a' })
  const first = newMachine('a')
  const second = newMachine('a')
  const forget = () => forgetEnrollment(catalog.enrollments.get('a') ?? assert.fail(), dc1)
  await tryEnroll(catalog, first, token)
  const again = enroll(
    { ...second, address, hash: token.hash, server: false },
    { ca: 'the CA', isSecondary: false, now },
  )
  t.equal(await raceWith(catalog, forget(), again), false)
  await addMember(catalog, second)
  t.equal(await run(catalog, forget()), false)
  t.ok(hasTokens(catalog, second))
})

void t.test('a join token for an earlier encryption key is listed as rotated', async t => {
  const token = { ...joinTokenRequest(), used: 0, createTime: now }
  t.strictSame(
    [token.ca, 'a newer CA'].map(ca => joinTokenStatus(token, ca, now)),
    ['valid', 'key-rotated'],
  )
})

void t.test(
  "a machine with a running member's probe key, or its secrets, but another node ID is a stranger",
  async t => {
    const { catalog } = await openCatalog(t)
    const member = newMachine('a')
    const enrolled = newMachine('b')
    const token = await addJoinToken(catalog)
    await addMember(catalog, member)
    await tryEnroll(catalog, enrolled, token)
    for (const original of [member, enrolled])
      t.equal(await tryEnroll(catalog, { ...original, nodeId: uuid('f') }, token), 'ENROLL_NAME_IN_USE', original.node)
  },
)

void t.test('an enrolled member gets new tokens only with a join token for exactly its name', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog)
  const machine = newMachine('n1')
  await tryEnroll(catalog, machine, token)
  await addMember(catalog, machine)
  const again = { ...machine, secrets: newSecrets() }
  t.equal(await tryEnroll(catalog, again, token), 'ENROLL_NAME_IN_USE')
  t.equal(await tryEnroll(catalog, again, await addJoinToken(catalog, { node: 'n1' })), 'new')
})

void t.test('an enrollment whose tokens are deleted is not forgotten if its machine enrolls meanwhile', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog, { node: 'a' })
  await tryEnroll(catalog, newMachine('a'), token)
  for (const { accessor } of catalog.tokens.all()) await run(catalog, deleteToken(accessor, ''))
  const again = enroll(
    { ...newMachine('a'), address, hash: token.hash, server: false },
    { ca: 'the CA', isSecondary: false, now },
  )
  t.equal(await raceWith(catalog, forgetEnrollment(catalog.enrollments.get('a') ?? assert.fail(), dc1), again), false)
})

void t.test('of two machines that enroll with one node ID at the same time, one is rejected', async t => {
  const { catalog } = await openCatalog(t)
  const enrollAs = async (node: string) => {
    const { hash } = await addJoinToken(catalog, { services: ['web'] })
    return enroll(
      { ...newMachine(node), address, nodeId: uuid('a'), hash, server: false },
      { ...dc1, ca: 'the CA', now },
    )
  }
  t.equal(await raceWith(catalog, await enrollAs('a'), await enrollAs('b')), 'ENROLL_ID_IN_USE')
  await run(catalog, forgetEnrollment(catalog.enrollments.get('b') ?? assert.fail(), dc1))
  t.equal(catalog.guards.get(nodeIdKey(uuid('a'))), undefined, 'nothing remains of a forgotten enrollment')
})

void t.test("a machine enrolls neither with another node's ID, nor with that ID as its name", async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog)
  const member = newMachine('a')
  const enrolled = newMachine('b')
  await addMember(catalog, member)
  await tryEnroll(catalog, enrolled, token)
  await run(catalog, register({ node: 'external', id: uuid('e'), address: '192.0.2.9' }))
  for (const id of [member.nodeId, enrolled.nodeId, uuid('e')]) {
    t.equal(await tryEnroll(catalog, newMachine(id.toUpperCase()), token), 'ENROLL_NAME_IN_USE')
    t.equal(await tryEnroll(catalog, { ...newMachine('new'), nodeId: id }, token), 'ENROLL_ID_IN_USE')
  }
})

void t.test("an ephemeral machine's name passes to a machine with its address and its join token", async t => {
  const leave: Holder = (catalog, { nodeId }) => run(catalog, memberLeft(nodeId, hours(1)))
  for (const stop of [fail, leave]) {
    const { catalog } = await openCatalog(t)
    const token = await addJoinToken(catalog, { ephemeral: true })
    const other = await addJoinToken(catalog, { ephemeral: true })
    const lasting = await addJoinToken(catalog)
    const previous = newMachine('ip-1')
    const next = newMachine('ip-1')
    const permanent = newMachine('db')
    await tryEnroll(catalog, previous, token)
    await tryEnroll(catalog, permanent, lasting)
    for (const machine of [previous, permanent]) await addMember(catalog, machine)
    t.equal(await tryEnroll(catalog, next, token), 'ENROLL_NAME_IN_USE', 'while it runs')
    for (const machine of [previous, permanent]) await stop(catalog, machine)
    t.equal(await tryEnroll(catalog, { ...next, address: '192.0.2.2' }, token), 'ENROLL_NAME_IN_USE', 'another address')
    t.equal(await tryEnroll(catalog, next, other), 'ENROLL_NAME_IN_USE', 'another join token')
    t.equal(await tryEnroll(catalog, newMachine('db'), lasting), 'ENROLL_NAME_IN_USE', 'not ephemeral')
    t.equal(await tryEnroll(catalog, next, token), 'new')
    t.strictSame([hasTokens(catalog, previous), hasTokens(catalog, next)], [false, true])
    const clone = { ...newMachine('ip-2'), nodeId: next.nodeId }
    t.equal(await tryEnroll(catalog, clone, token), 'ENROLL_ID_IN_USE', 'it holds its ID before it is a member')
    await remove(catalog, next)
    t.equal(await tryEnroll(catalog, newMachine('ip-1'), token), 'ENROLL_REMOVED')
  }
})

void t.test('an enrollment reads no list of all tokens or enrollments', async t => {
  const { catalog } = await openCatalog(t)
  const token = await addJoinToken(catalog, { ephemeral: true })
  const calls = [t.capture(catalog.tokens, 'all', () => []), t.capture(catalog.enrollments, 'all', () => [])]
  t.equal(await tryEnroll(catalog, newMachine('n1'), token), 'new')
  t.strictSame(
    calls.map(results => results().length),
    [0, 0],
  )
})

for (const [what, scope, inherits] of [
  ['replaces a member', { node: 'web-1' }, true],
  ['takes the name of a removed node', { node: 'web-1' }, false],
  ['takes the name of an ephemeral node', { ephemeral: true }, false],
] as const)
  void t.test(`a machine that ${what} inherits ${inherits ? 'what was added to its tokens' : 'nothing'}`, async t => {
    const { catalog } = await openCatalog(t)
    const first = await addJoinToken(catalog, scope)
    const previous = newMachine('web-1')
    await tryEnroll(catalog, previous, first)
    await addMember(catalog, previous)
    await addPolicy(catalog, 'added')
    await addRole(catalog, 'crew')
    const filesToken = ({ secrets }: TestMachine) => catalog.tokens.withSecret(secrets.config_file_service_registration)
    const links = {
      policies: [byName('config-file-services'), byName('added')],
      roles: [byName('crew')],
      serviceIdentities: [{ service: 'db', datacenters: [] }],
    }
    const { accessor = '', description = '' } = filesToken(previous) ?? {}
    await run(catalog, updateToken(tokenRequest({ accessor, description, ...links }), now))
    await fail(catalog, previous)
    // A secondary datacenter cannot delete these tokens, so they outlast the removal.
    if (what.includes('removed'))
      await run(catalog, revokeMachine({ ...dc1, node: 'web-1', isSecondary: true }, previous.nodeId, now))
    const second = 'node' in scope ? await addJoinToken(catalog, { ...scope, services: ['web'] }, now + 1) : first
    const machine = newMachine('web-1')
    t.equal(await tryEnroll(catalog, machine, second), 'new')
    const { policies = [], roles = [], serviceIdentities = [] } = filesToken(machine) ?? {}
    t.strictSame(
      [
        ...policies.map(id => catalog.policies.get(id)?.name),
        ...roles.map(id => catalog.roles.get(id)?.name),
        ...serviceIdentities.map(({ service }) => service),
      ],
      [...(inherits ? ['added', 'crew'] : []), 'node' in scope ? 'web' : 'config-file-services'],
    )
  })
