import fs from 'node:fs'
import t, { type Test } from 'tap'
import { Catalog, readOnlyPolicyId, type SavedEntry } from '../../src/catalog/index.js'
import { TokenPermissions, updatePolicy } from '../../src/acl/store/index.js'
import { systemClock, type Clock } from '../../src/lib/async/clock.js'
import { consulEntries, restoreNotes } from '../../src/migration/index.js'
import { readArchive, type ConsulRecord } from '../../src/backup/index.js'
import { openMemoryStore } from '../../src/store/index.js'
import { signingKey } from '../acl/auth/signing.js'
import { EmptyArray } from '../support/empty.js'
import { packMessage } from '../support/msgpack.js'

/** A time at which the fixture's token with a one-day TTL has not expired yet. */
const recorded: Clock = { ...systemClock, now: () => Date.parse('2026-12-01T12:00:00Z') }

async function records(name: string): Promise<readonly ConsulRecord[]> {
  const saved = await readArchive(fs.readFileSync(`test/fixtures/snapshots/${name}.snap`), { limit: 1e6 })
  return saved.writer === 'consul' ? saved.records : []
}

/** Restores the entries into a new catalog. */
async function restored(t: Test, entries: readonly SavedEntry[]): Promise<Catalog> {
  const store = openMemoryStore({ clock: systemClock })
  const catalog = await Catalog.open({ store, clock: systemClock })
  t.teardown(async () => {
    catalog.close()
    await store.close()
  })
  await catalog.restore(entries)
  return catalog
}

const terms = { clock: recorded, datacenter: 'dc1' }
const record = (type: number, value: object): ConsulRecord => ({ type, value: packMessage(value) })

void t.test('named ports and localities are imported from a Consul snapshot', async t => {
  const Locality = { Region: 'eu', Zone: 'eu-1' }
  const Service = { Service: 'web', Port: 0, Ports: [{ Name: 'http', Port: 80, Default: true }], Locality }
  const read = await consulEntries([record(0, { Node: 'n1', Address: '192.0.2.1', Locality, Service })], terms)
  t.strictSame(read.leftOut, [])
  const locality = { region: 'eu', zone: 'eu-1' }
  t.hasStrict((await restored(t, read.entries)).health.instances('web'), [
    { node: { locality }, service: { port: 80, ports: [{ name: 'http', port: 80, default: true }], locality } },
  ])
})

void t.test('tokens, roles, policies and sessions are imported from a Consul 1.10 snapshot with ACLs', async t => {
  const read = await consulEntries(await records('consul-1.10-acl'), terms)
  t.equal(read.hasAcls, true)
  t.strictSame(read.agentNodes, ['old-1'])
  const catalog = await restored(t, read.entries)
  t.strictSame(
    catalog.tokens
      .all()
      .map(({ description, secret, policies, roles, nodeIdentities }) => [
        description,
        secret,
        policies.length,
        roles.length,
        nodeIdentities,
      ])
      .sort(),
    [
      ['Anonymous Token', 'anonymous', 0, 0, []],
      ['Master Token', '11111111-1111-4111-8111-111111111111', 1, 0, []],
      ['ci robot', 'e4920668-cfb6-6136-ee63-4307b6bfb840', 0, 1, [{ node: 'old-1', datacenter: 'dc1' }]],
      ['short', '38508d54-7f5c-8f08-9994-3491423a04b1', 1, 0, []],
    ],
  )
  t.equal(
    catalog.tokens.withSecret('38508d54-7f5c-8f08-9994-3491423a04b1')?.expirationTime,
    Date.parse('2026-12-02T00:35:19.635Z'),
  )
  t.match(catalog.roles.named('readers'), {
    id: '7b297b24-8bf6-95b5-4e55-6e45f83d6ad3',
    policies: ['66896dd3-0b00-6e47-a10c-9eb4e5e172ed'],
    serviceIdentities: [{ service: 'web', datacenters: EmptyArray }],
  })
  t.match(catalog.policies.named('kv-read'), { rules: 'key_prefix "app/" { policy = "read" }' })
  t.equal(catalog.aclBootstrap.has('done'), true, 'ACLs count as bootstrapped')
  t.equal(catalog.sessions.get('0fc33770-3567-c310-faaf-1e6d0e6ad330')?.ttl, '1h')
  t.match(catalog.services.get('legacy-db', 'pg-1'), { port: 5432, weights: { passing: 5 }, meta: { v: '13' } })
  t.notMatch(restoreNotes(read).join('\n'), /38508d54|11111111-1111/, 'the notes contain no secret')
})

void t.test('a snapshot import skips expired tokens, login tokens and local tokens of another datacenter', async t => {
  const token = (AccessorID: string, more: object): ConsulRecord =>
    record(17, { AccessorID, SecretID: `secret-${AccessorID}`, ...more })
  const time = Buffer.from('010000000ee2a15ec725e175330000', 'hex')
  const { entries, leftOut } = await consulEntries(
    [
      record(0, { Node: 'n', Address: '192.0.2.1', Datacenter: 'dc1' }),
      token('expired', { ExpirationTime: time }),
      token('login', { AuthMethod: 'k8s' }),
      token('local', { Local: true }),
      token('global', {}),
      token('00000000-0000-0000-0000-000000000002', { SecretID: 'anonymous', Local: true }),
    ],
    { clock: { ...recorded, now: () => Date.parse('2026-12-03T00:00:00Z') }, datacenter: 'dc2' },
  )
  const catalog = await restored(t, entries)
  t.strictSame(
    catalog.tokens
      .all()
      .map(({ accessor }) => accessor)
      .sort(),
    ['00000000-0000-0000-0000-000000000002', 'global'],
  )
  t.match(
    leftOut.map(({ names: [name], why }) => [name, why]),
    [
      ['expired', 'expired'],
      ['login', /log in again/],
      ['local', 'valid in datacenter dc1 only'],
    ],
  )
})

void t.test('keys imported from a Consul snapshot retain their flags, binary values and locks', async t => {
  const session = '0fc33770-3567-c310-faaf-1e6d0e6ad330'
  const { entries, leftOut } = await consulEntries(
    [
      record(2, { Key: 'held', Value: Buffer.from([0xff, 0]), Flags: 2n ** 64n - 1n, LockIndex: 3, Session: session }),
      record(2, { Key: 'orphan', Value: null, Flags: 7, LockIndex: 2, Session: '1'.repeat(36) }),
      record(2, { Key: Buffer.from([0x61, 0xff]), Value: 'x' }),
      record(3, { ID: session, Node: 'n', TTL: '60s', Behavior: 'delete', LockDelay: 15e9 }),
      record(0, { Node: 'n', Address: '192.0.2.1' }),
    ],
    terms,
  )
  const catalog = await restored(t, entries)
  t.match(catalog.kv.get('held'), { flags: 2n ** 64n - 1n, value: Buffer.from([0xff, 0]), lockIndex: 3, session })
  t.matchStrict(catalog.kv.get('orphan'), { flags: 7n, value: Buffer.alloc(0), lockIndex: 2, session: '' })
  t.match(catalog.sessions.get(session), { behavior: 'delete', lockDelay: 15_000 })
  t.match(leftOut, [{ what: 'key', why: 'name is not valid UTF-8', count: 1 }])
})

void t.test('a Consul snapshot import skips unsupported records and fields, and lists them in its notes', async t => {
  const read = await consulEntries(
    [
      record(0, { Node: 'n', Address: '192.0.2.1', Rack: { Row: 'r' }, Partition: 'default' }),
      record(0, { Node: 'n', Address: '192.0.2.1', Service: { ID: 'web', Service: 'web', Shards: [{ ID: 1 }] } }),
      record(0, { Node: 'n', Address: '192.0.2.1', Service: { ID: 'p', Service: 'p', Kind: 'connect-proxy' } }),
      record(0, { Node: 'n', Address: '192.0.2.1', Check: { CheckID: 'c', Name: 'c', ServiceID: 'p' } }),
      record(0, { Node: 'far', Address: '192.0.2.2', PeerName: 'other' }),
      record(2, { Key: 'a', Namespace: 'team' }),
      ...Array.from({ length: 3 }, () => record(36, {})),
      { type: 99, value: packMessage([1, 'two']) },
      record(27, { Name: 'aws', Type: 'aws-iam' }),
      record(25, { ID: '66896dd3-0b00-6e47-a10c-9eb4e5e172ed', AuthMethod: 'aws', BindType: 'role', BindName: 'x' }),
      record(7, { ID: '825194d1-7cb5-2005-e6a1-fcbf4b6fbef1', Name: 'q', Service: { Service: 'web', Shard: 'other' } }),
      record(7, {
        ID: '825194d1-7cb5-2005-e6a1-fcbf4b6fbef2',
        Name: 'far',
        Service: { Service: 'web', Peer: 'other' },
      }),
      record(7, {
        ID: '825194d1-7cb5-2005-e6a1-fcbf4b6fbef3',
        Name: 'over',
        Service: { Service: 'web', Failover: { Targets: [{ Peer: 'other' }] } },
      }),
    ],
    terms,
  )
  const catalog = await restored(t, read.entries)
  t.strictSame(
    [...catalog.services.ofNode('n')].map(({ id }) => id),
    ['web'],
  )
  t.equal(catalog.queries.named('q')?.service.service, 'web')
  const notes = restoreNotes(read).join('\n')
  for (const part of [
    /4 records \(PeeringDelete, Unknown\(99\)\): unknown to this version/,
    /2 registration fields \(Rack, Service\.Shards\): unknown/,
    /1 registration \(n\/p\): service mesh data/,
    /1 registration \(n\/c\): its service was left out/,
    /1 registration \(far\): imported by cluster peering/,
    /1 key \(a\): in a namespace/,
    /1 auth method \(aws\): .*Type should be one of/,
    /1 binding rule \(66896dd3[^)]*\): cannot find auth method/,
    /1 prepared query field \(Service\.Shard\)/,
    /2 prepared quer\w+ \(far, over\): uses cluster peering/,
  ])
    t.match(notes, part)
})

void t.test('a Consul snapshot with a malformed record is rejected', async t => {
  await t.rejects(consulEntries([{ type: 2, value: packMessage('text') }], terms), {
    code: 'SNAPSHOT_INVALID',
    message: 'failed to read snapshot state: a record of type KVS cannot be read: a record is not a map',
  })
})

void t.test('imported Consul ACL rules that repeat a field are enforced; unparsable rules are left out', async t => {
  const policy = (n: number, Name: string, Rules: string): ConsulRecord =>
    record(19, { ID: `aaaaaaaa-0000-4000-8000-00000000000${n}`, Name, Rules })
  const twice = 'operator = "write" operator = "read" key "a" { policy = "deny" policy = "read" }'
  const read = await consulEntries(
    [
      policy(1, 'twice', twice),
      policy(2, 'broken', 'key "a" { policy = "read",, }'),
      record(17, {
        AccessorID: 'bbbbbbbb-0000-4000-8000-000000000001',
        SecretID: 'secret',
        Policies: [{ ID: 'aaaaaaaa-0000-4000-8000-000000000001' }],
      }),
      record(4, { ID: 'legacy-secret', Name: 'legacy', Type: 'client', Rules: twice }),
    ],
    terms,
  )
  t.strictSame(
    read.leftOut.map(({ what, names }) => [what, names]),
    [['policy rule set', ['broken']]],
  )
  const catalog = await restored(t, read.entries)
  const permissions = new TokenPermissions({ state: catalog, datacenter: 'dc1', defaultPolicy: 'deny', now: Date.now })
  for (const secret of ['secret', 'legacy-secret']) {
    const { authorizer } = permissions.of(secret)
    t.strictSame(
      [
        authorizer.allows('operator', 'read'),
        authorizer.allows('operator', 'write'),
        authorizer.allows('key', 'read', 'a'),
      ],
      [true, false, true],
      secret,
    )
  }
  const stored = catalog.policies.named('twice')
  if (stored !== undefined) await catalog.execute(updatePolicy({ ...stored, description: 'edited' }))
  t.equal(catalog.policies.named('twice')?.description, 'edited', 'the imported policy can be updated')
})

void t.test('a Consul import retains templated policies, auth methods, binding rules and failover targets', async t => {
  const id = (n: number): string => `825194d1-7cb5-2005-e6a1-fcbf4b6fbef${n}`
  const year = 365 * 24 * 3_600_000
  const template = { TemplateID: id(9), TemplateName: 'builtin/service', TemplateVariables: { name: 'web' } }
  const Config = { JWTValidationPubKeys: [signingKey('ES256').pem], ClaimMappings: { app: 'app' } }
  const read = await consulEntries(
    [
      record(19, { ID: readOnlyPolicyId, Name: 'builtin/global-read-only', Rules: 'acl = "read"\npeering = "read"' }),
      record(19, { ID: id(1), Name: 'team/web', Rules: '' }),
      record(17, { AccessorID: id(2), SecretID: id(3), TemplatedPolicies: [template] }),
      record(27, { Name: 'ci', Type: 'jwt', MaxTokenTTL: BigInt(year) * 1_000_000n, Config }),
      record(25, { ID: id(4), AuthMethod: 'ci', BindType: 'policy', BindName: 'team/${value.app}' }),
      record(25, {
        ID: id(5),
        AuthMethod: 'ci',
        BindType: 'templated-policy',
        BindName: 'builtin/service',
        BindVars: { name: '${value.app}' },
      }),
      record(7, { ID: id(6), Name: 'q', Service: { Service: 'web', Failover: { Targets: [{ Datacenter: 'dc2' }] } } }),
    ],
    terms,
  )
  t.strictSame(read.leftOut, [])
  const catalog = await restored(t, read.entries)
  t.match(catalog.policies.get(readOnlyPolicyId), { rules: /key_prefix "" {\s+policy = "read"/ })
  t.equal(catalog.policies.named('team/web')?.id, id(1))
  t.strictSame(catalog.tokens.get(id(2))?.templatedPolicies, [
    { template: 'builtin/service', name: 'web', datacenters: [] },
  ])
  t.equal(catalog.authMethods.get('ci')?.maxTokenTtl, year)
  t.match(catalog.bindingRules.get(id(4)), { bindType: 'policy', bindName: 'team/${value.app}' })
  t.match(catalog.bindingRules.get(id(5)), { bindType: 'templated-policy', bindVars: { name: '${value.app}' } })
  t.strictSame(catalog.queries.named('q')?.service.failover, { nearestN: 0, datacenters: ['dc2'], asTargets: true })
})
