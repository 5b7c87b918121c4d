import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import {
  aclObjectsOf,
  deletePolicy,
  deleteToken,
  initializeAcls,
  publishInitialToken,
  revertedPermissions,
  revokeJoinToken,
  revokeMachine,
  updatePolicy,
} from '../../../src/acl/store/index.js'
import { revivedTokenProblems } from '../../../src/app/problems/restore-problems.js'
import {
  extendHistory,
  initializeClusterId,
  kvPut,
  linksOf,
  managementPolicyId,
  type SavedEntry,
} from '../../../src/catalog/index.js'
import type { AclScope } from '../../../src/catalog/saved-state.js'
import { aclClaimKey, aclPolicyNameKey, aclRoleNameKey } from '../../../src/catalog/keys.js'
import { hours } from '../../../src/lib/time/duration.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import {
  addJoinToken,
  addMember,
  hasTokens,
  newMachine,
  newSecrets,
  tryEnroll,
  type TestMachine,
} from '../../acl/store/enrollments.js'
import { addPolicy, addRole, addToken, byId, ids, now, policyData, run } from '../../acl/store/requests.js'
import { FakeClock } from '../../support/fake-clock.js'
import { kvData, openCatalog } from '../samples.js'

const dc1 = { datacenter: 'dc1', isSecondary: false }
const management = { policies: [byId(managementPolicyId)] }
const binding = { node: 's1', datacenter: 'dc1' }

/** A server s1 with a management token in its files. */
async function openCluster(t: Test, initial = ids(), name = 's1') {
  const clock = new FakeClock()
  const { catalog } = await openCatalog(t, { clock })
  const server = newMachine(name)
  const save = async () => (await catalog.save()).entries
  await run(catalog, initializeClusterId(randomUUID()))
  await addMember(catalog, server, true)
  const beforeInit = await save()
  await run(catalog, initializeAcls({ now, initial }))
  await run(catalog, publishInitialToken(server.nodeId, initial.secret))
  return {
    catalog,
    clock,
    server,
    initial,
    beforeInit,
    save,
    valid: (...tokens: readonly { secret: string }[]) =>
      tokens.map(({ secret }) => catalog.tokens.withSecret(secret) !== undefined),
    warnings: () => revivedTokenProblems(catalog, () => 'the CA', clock)(unrestrictedCaller).map(({ cause }) => cause),
    enroll: async (machine: TestMachine, time = now) => {
      const token = await addJoinToken(catalog, { node: machine.node, services: ['web'] })
      t.equal(await tryEnroll(catalog, machine, token, { now: time }), 'new')
    },
    remove: ({ node, nodeId }: TestMachine) => run(catalog, revokeMachine({ node, ...dc1 }, nodeId, now)),
    restore: async (entries: readonly SavedEntry[], scope: AclScope = dc1) => {
      const notes = await catalog.restore(entries, { acls: scope, replacesAcls: true })
      const claims = [
        ...catalog.tokens.all().flatMap(({ accessor, secret }) => [accessor, secret].map(aclClaimKey)),
        ...catalog.policies.all().map(({ name }) => aclPolicyNameKey(name)),
        ...catalog.roles.all().map(({ name }) => aclRoleNameKey(name)),
      ]
      const stored = (await save()).map(({ key }) => key).filter(key => /^acl-(?:claim|\w+-name)\//.test(key))
      t.strictSame(stored.sort(), claims.sort(), 'each secret and name has one owner')
      return notes
    },
  }
}

const old = newMachine('c1')
const machineCases: Record<string, { removes?: boolean; enrolls?: TestMachine; oldIsValid?: boolean }> = {
  'another machine has enrolled': { enrolls: newMachine('c2'), oldIsValid: true },
  'it has enrolled again': { enrolls: { ...old, secrets: newSecrets() } },
  'it was replaced': { enrolls: newMachine('C1') },
  'it was removed': { removes: true },
  'it was removed and replaced': { removes: true, enrolls: newMachine('c1') },
  'it was renamed': { removes: true, enrolls: { ...old, node: 'c2', secrets: newSecrets() } },
}
for (const [title, { removes = false, enrolls, oldIsValid = false }] of Object.entries(machineCases))
  void t.test(`a restore changes no machine's credentials: ${title}`, async t => {
    const { catalog, enroll, remove, save, restore, warnings } = await openCluster(t)
    await enroll(old)
    const snapshot = await save()
    if (removes) await remove(old)
    if (enrolls !== undefined) await enroll(enrolls)
    const credentials = () => [...catalog.enrollments.all(), ...catalog.tokens.all()]
    const before = credentials()
    await restore(snapshot)
    t.strictSame([credentials(), hasTokens(catalog, old), warnings()], [before, oldIsValid, []])
  })

void t.test('a removal also applies to a snapshot that has the machine under another name', async t => {
  const live = await openCluster(t)
  const other = await openCluster(t)
  await other.enroll(old)
  await live.remove({ ...old, node: 'renamed' })
  await live.restore(await other.save())
  t.strictSame([hasTokens(live.catalog, old), live.catalog.enrollments.get('c1')], [false, undefined])
})

void t.test('a member that never enrolled retains its current tokens, and other new tokens are lost', async t => {
  const { catalog, save, restore, valid } = await openCluster(t)
  const replaced = await addToken(catalog, { binding })
  const snapshot = await save()
  await run(catalog, deleteToken(replaced.accessor, ''))
  const retained = [
    await addToken(catalog, { binding }),
    await addToken(catalog, { nodeIdentities: [binding] }),
    await addToken(catalog, { description: 'DNS of s1 in dc1 (muster acl agent-tokens)' }),
    await addToken(catalog, { binding: { node: 'remote', datacenter: 'dc2' } }),
  ]
  const lost = [replaced, await addToken(catalog), await addToken(catalog, management)]
  await restore(snapshot)
  t.strictSame(valid(...retained), [true, true, true, true])
  t.strictSame(valid(...lost), [false, false, false])
})

void t.test("the token that runs a restore is retained, but only for the cluster's own snapshot", async t => {
  const { catalog, save, restore, valid } = await openCluster(t)
  const snapshot = await save()
  const caller = await addToken(catalog, management)
  const other = await addToken(catalog, management)
  await restore(snapshot, { ...dc1, caller: caller.accessor })
  t.strictSame(valid(caller, other), [true, false])
  await restore(await (await openCluster(t)).save(), { ...dc1, caller: caller.accessor })
  t.strictSame(valid(caller), [false])
})

void t.test('a retained token has the same permissions after a restore', async t => {
  const { catalog, save, restore } = await openCluster(t)
  const wide = 'acl = "write"'
  const narrow = 'acl = "read"'
  const edited = await addPolicy(catalog, 'edited', wide)
  const deleted = await addPolicy(catalog, 'deleted', wide)
  const twin = await addPolicy(catalog, 'twin', wide)
  const snapshot = await save()
  await run(catalog, updatePolicy(policyData({ id: edited, name: 'renamed', rules: narrow })))
  await run(catalog, deletePolicy(twin))
  const role = await addRole(catalog, 'new', {
    policies: [await addPolicy(catalog, 'twin', narrow), deleted].map(byId),
  })
  const { accessor } = await addToken(catalog, { binding, policies: [edited, deleted].map(byId), roles: [byId(role)] })
  await run(catalog, deletePolicy(deleted))
  t.match(await restore(snapshot), [`the snapshot's policy twin is now named twin-${twin.slice(-8)}`])
  const linked = [catalog.tokens.get(accessor), catalog.roles.get(role)].flatMap(holder => holder?.policies ?? [])
  t.strictSame(
    linksOf(linked, catalog.policies).map(({ id, name }) => `${name}: ${catalog.policies.get(id)?.rules ?? ''}`),
    [`renamed: ${narrow}`, `twin: ${narrow}`],
  )
  t.strictSame(
    [twin, deleted].map(id => catalog.policies.get(id)?.rules),
    [wide, wide],
  )
})

for (const publishes of [true, false])
  void t.test(`the management token of another server is retained; that server publishes it: ${publishes}`, async t => {
    const { catalog, save, restore, valid } = await openCluster(t)
    const snapshot = await save()
    const other = newMachine('s2')
    await addMember(catalog, other, true)
    const named = await addToken(catalog, management)
    const unnamed = await addToken(catalog, management)
    if (publishes) await run(catalog, publishInitialToken(other.nodeId, named.secret))
    await restore(snapshot)
    t.strictSame(valid(named, unnamed), [true, !publishes])
  })

void t.test('a snapshot without ACLs neither opens the bootstrap nor locks the operator out', async t => {
  const { catalog, server, initial, beforeInit, restore, valid } = await openCluster(t)
  const agent = await addToken(catalog, { binding })
  for (const inFiles of [initial.secret, ''])
    for (const snapshot of [beforeInit, []]) {
      await run(catalog, publishInitialToken(server.nodeId, inFiles))
      await restore(snapshot)
      t.strictSame([...valid(initial, agent), catalog.aclBootstrap.has('done')], [true, true, true])
      t.ok(catalog.policies.get(managementPolicyId))
    }
})

void t.test('revived tokens are reported by ID until they are deleted, or for a day', async t => {
  const { catalog, clock, save, restore, warnings } = await openCluster(t)
  const { accessor } = await addToken(catalog)
  const revoked = await addJoinToken(catalog)
  const usedUp = await addJoinToken(catalog, { uses: 1 })
  const unusable = [await addJoinToken(catalog, { expirationTime: 1 }), await addJoinToken(catalog, { ca: 'previous' })]
  const snapshot = await save()
  await run(catalog, deleteToken(accessor, ''))
  for (const { id } of [revoked, ...unusable]) await run(catalog, revokeJoinToken(id))
  await tryEnroll(catalog, old, usedUp)
  await restore(snapshot)
  t.equal(await tryEnroll(catalog, newMachine('c2'), usedUp), 'JOIN_TOKEN_USED')
  clock.stall(hours(23))
  await restore(snapshot)
  const ofJoinToken = `a restore has made 1 deleted join token valid again: ${revoked.id}`
  t.strictSame(warnings(), [`a restore has made 1 deleted token valid again: ${accessor}`, ofJoinToken])
  await run(catalog, deleteToken(accessor, ''))
  t.strictSame(warnings(), [ofJoinToken])
  clock.stall(hours(1))
  t.strictSame(warnings(), [])
})

void t.test('a secondary datacenter restores only its local tokens', async t => {
  const { catalog, save, restore, valid } = await openCluster(t)
  const deleted = [await addToken(catalog), await addToken(catalog, { local: true })]
  const snapshot = await save()
  for (const { accessor } of deleted) await run(catalog, deleteToken(accessor, ''))
  const replicated = await addToken(catalog)
  const policy = await addPolicy(catalog, 'replicated')
  await restore(snapshot, { ...dc1, isSecondary: true })
  t.strictSame(valid(...deleted, replicated), [false, true, true])
  t.ok(catalog.policies.get(policy))
})

void t.test('after a total loss, the ACLs are those of the snapshot, without a warning', async t => {
  const lost = await openCluster(t)
  const rebuilt = await openCluster(t, { ...ids(), secret: lost.initial.secret })
  const { secret } = ids()
  for (const { catalog } of [lost, rebuilt])
    await addToken(catalog, { secret, binding, policies: [byId(await addPolicy(catalog, 'config-file-services'))] })
  await lost.enroll(old)
  await rebuilt.restore(await lost.save())
  const acls = async ({ save }: typeof lost) =>
    (await save()).flatMap(({ key, value }) =>
      key.startsWith('acl-') ? `${key} ${Buffer.from(value).toString()}` : [],
    )
  t.strictSame((await acls(rebuilt)).sort(), (await acls(lost)).sort())
})

void t.test('after a total loss, a newer snapshot replaces the enrollments and removals of an older one', async t => {
  const lost = await openCluster(t)
  const rebuilt = await openCluster(t)
  await addMember(lost.catalog, newMachine('awaited'))
  await lost.enroll(newMachine('c2'))
  await lost.remove(old)
  await rebuilt.restore(await lost.save())
  const successors = [newMachine('c1'), newMachine('c2')]
  for (const machine of successors) await lost.enroll(machine, now + 1000)
  await rebuilt.restore(await lost.save())
  t.ok(successors.every(machine => hasTokens(rebuilt.catalog, machine)))
})

void t.test("a snapshot of another cluster does not replace a member's credentials", async t => {
  const live = await openCluster(t)
  const other = await openCluster(t)
  const namesake = newMachine('c1')
  await live.enroll(old)
  await addMember(live.catalog, old)
  await other.enroll(namesake)
  await live.restore(await other.save())
  t.strictSame(
    [old, namesake].map(machine => hasTokens(live.catalog, machine)),
    [true, false],
  )
  t.strictSame([live.valid(live.initial, other.initial), live.warnings()], [[true, true], []])
})

void t.test('a restore names the policies that it brings back, and lists revived management tokens first', async t => {
  const { catalog, save, restore, warnings } = await openCluster(t)
  await addPolicy(catalog, 'unchanged')
  const gone = await addPolicy(catalog, 'gone')
  const plain = await addToken(catalog)
  const admin = await addToken(catalog, management)
  const snapshot = await save()
  await run(catalog, deletePolicy(gone))
  for (const { accessor } of [plain, admin]) await run(catalog, deleteToken(accessor, ''))
  const before = aclObjectsOf(catalog)
  await restore(snapshot)
  t.strictSame(revertedPermissions(before, aclObjectsOf(catalog)), ['policy gone'])
  t.match(warnings(), [`${admin.accessor}, ${plain.accessor} (the list starts with 1 management token)`])
})

void t.test('a rebuilt server ends the tokens of the lost machine with its name, and adds no equal policy', async t => {
  const lost = await openCluster(t, ids(), 's2')
  const rebuilt = await openCluster(t)
  const machine = newMachine('s1')
  await lost.enroll(machine)
  const saved = await addPolicy(lost.catalog, 'files')
  const twin = await addPolicy(rebuilt.catalog, 'files')
  const { accessor } = await addToken(rebuilt.catalog, { binding, policies: [byId(twin)] })
  t.notMatch((await rebuilt.restore(await lost.save())).join(), 'is now named')
  t.strictSame([hasTokens(rebuilt.catalog, machine), rebuilt.catalog.tokens.get(accessor)?.policies], [false, [saved]])
})

void t.test('a rebuilt server retains the removal of a machine that enrolled while a clock was ahead', async t => {
  const lost = await openCluster(t)
  const rebuilt = await openCluster(t)
  await addMember(lost.catalog, newMachine('awaited'))
  await lost.enroll(old, now + 86_400_000)
  const beforeRemoval = await lost.save()
  await lost.remove(old)
  await rebuilt.restore(await lost.save())
  await rebuilt.restore(beforeRemoval)
  t.notOk(hasTokens(rebuilt.catalog, old))
})

for (const acls of [dc1, undefined])
  void t.test(
    `the cluster's own snapshot leaves the ACLs as they are; they are enabled: ${acls !== undefined}`,
    async t => {
      const { catalog, save } = await openCluster(t)
      const deleted = await addToken(catalog)
      const narrowed = await addPolicy(catalog, 'narrowed', 'acl = "write"')
      const revoked = await addJoinToken(catalog)
      await run(catalog, kvPut(kvData('a', 'saved')))
      const snapshot = await save()
      await run(catalog, kvPut(kvData('a', 'later')))
      await run(catalog, deleteToken(deleted.accessor, ''))
      await run(catalog, updatePolicy(policyData({ id: narrowed, name: 'narrowed', rules: 'acl = "read"' })))
      await run(catalog, revokeJoinToken(revoked.id))
      await run(catalog, extendHistory('acl.declared', [1n]))
      await addToken(catalog)
      const withoutKeys = async () => (await save()).filter(({ key }) => !key.startsWith('kv/'))
      const before = await withoutKeys()
      await catalog.restore(snapshot, { acls })
      t.strictSame(await withoutKeys(), before)
      t.equal(catalog.kv.get('a')?.value.toString(), 'saved')
    },
  )

void t.test('each snapshot replaces the ACLs of a rebuilt server that awaits nodes', async t => {
  const lost = await openCluster(t)
  const rebuilt = await openCluster(t)
  await addMember(lost.catalog, newMachine('awaited'))
  await rebuilt.catalog.restore(await lost.save(), { acls: dc1 })
  const newer = await addToken(lost.catalog)
  await rebuilt.catalog.restore(await lost.save(), { acls: dc1 })
  t.strictSame(rebuilt.valid(lost.initial, newer), [true, true])
})

void t.test("the repetition of another cluster's snapshot is not taken for the cluster's own", async t => {
  const lost = await openCluster(t)
  const rebuilt = await openCluster(t)
  const unwritten = await addToken(lost.catalog)
  const snapshot = await lost.save()
  const options = { id: '1-2-3', acls: dc1 }
  const afterChanges = async () => {
    await run(rebuilt.catalog, deleteToken(unwritten.accessor, ''))
    throw new Error('killed')
  }
  await t.rejects(rebuilt.catalog.restore(snapshot, { ...options, afterChanges }), { code: 'RESTORE_INCOMPLETE' })
  t.equal(rebuilt.catalog.clusterId.get(), lost.catalog.clusterId.get())
  await rebuilt.catalog.restore(snapshot, options)
  t.strictSame([rebuilt.valid(unwritten), rebuilt.warnings()], [[true], []])
})

void t.test('the repetition of a restore with the ACLs replaces them without the option', async t => {
  const { catalog, save, valid } = await openCluster(t)
  const token = await addToken(catalog)
  const snapshot = await save()
  const afterChanges = () => Promise.reject(new Error('killed'))
  await t.rejects(catalog.restore(snapshot, { acls: dc1, replacesAcls: true, afterChanges }))
  for (const isValid of [true, false]) {
    await run(catalog, deleteToken(token.accessor, ''))
    await catalog.restore(snapshot, { acls: dc1 })
    t.strictSame(valid(token), [isValid])
  }
})
