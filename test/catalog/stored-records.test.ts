import t from 'tap'
import * as acl from '../../src/catalog/acl/acl-codec.js'
import { decodeEvent, encodeEvent } from '../../src/catalog/events/event-codec.js'
import { decodeMember, encodeMember } from '../../src/catalog/members/member-codec.js'
import { decodeQuery, encodeQuery } from '../../src/catalog/queries/query-codec.js'
import { decodeSession, encodeSession } from '../../src/catalog/sessions/session-codec.js'
import { revision, type StoreEntry } from '../../src/store/index.js'

// ACL replication compares hashes of the stored bytes, also between releases, so key order and empty fields matter.
function storedAs<Data>(
  subject: string,
  decode: (entry: StoreEntry) => Data,
  encode: (data: NoInfer<Data>) => Uint8Array,
  input: object,
  expected: object,
): void {
  void t.test(`${subject} is stored with all its fields, in a fixed order`, t => {
    const entry = { key: 'k', value: Buffer.from(JSON.stringify(input)), created: revision(1), modified: revision(1) }
    t.equal(Buffer.from(encode(decode(entry))).toString(), JSON.stringify(expected))
    t.end()
  })
}

const named = { id: '', name: '' }
const grants = { policies: [], serviceIdentities: [], nodeIdentities: [], templatedPolicies: [] }
const optional = { expirationTime: 0, login: { method: 'm', instance: 'i' } }

storedAs(
  'an ACL policy',
  acl.decodePolicy,
  acl.encodePolicy,
  {},
  { ...named, description: '', rules: '', datacenters: [] },
)
storedAs('an ACL role', acl.decodeRole, acl.encodeRole, {}, { ...named, description: '', ...grants })
storedAs(
  'an ACL token',
  acl.decodeToken,
  acl.encodeToken,
  { type: 'unknown', ...optional },
  {
    accessor: '',
    secret: '',
    description: '',
    ...grants,
    roles: [],
    local: false,
    createTime: 0,
    ...optional,
    type: '',
    rules: '',
  },
)
storedAs(
  'an ACL auth method',
  acl.decodeAuthMethod,
  acl.encodeAuthMethod,
  { tokenLocality: 'global' },
  {
    name: '',
    type: 'jwt',
    displayName: '',
    description: '',
    maxTokenTtl: 0,
    tokenLocality: 'global',
    config: {},
    instance: '',
  },
)
storedAs(
  'a session',
  decodeSession,
  encodeSession,
  {},
  {
    ...named,
    node: '',
    lockDelay: 0,
    behavior: 'release',
    ttl: '',
    nodeChecks: [],
    serviceChecks: [],
    checks: [],
  },
)
storedAs(
  'a user event',
  decodeEvent,
  encodeEvent,
  {},
  { ...named, payload: '', nodeFilter: '', serviceFilter: '', tagFilter: '' },
)
storedAs(
  'a cluster member',
  decodeMember,
  encodeMember,
  { info: { acls: false } },
  {
    info: {
      ...named,
      datacenter: '',
      address: '',
      wanAddress: '',
      ports: { raft: 0, lan: 0, wan: 0 },
      build: '',
      server: false,
    },
    tags: {},
    state: 'failed',
  },
)
storedAs(
  'a prepared query',
  decodeQuery,
  encodeQuery,
  { service: { tags: [] } },
  {
    ...named,
    session: '',
    token: '',
    template: { type: '', regexp: '', removeEmptyTags: false },
    service: {
      service: '',
      failover: { nearestN: 0, datacenters: null },
      onlyPassing: false,
      ignoreCheckIds: null,
      near: '',
      tags: [],
      nodeMeta: null,
      serviceMeta: null,
      connect: false,
    },
    ttl: '',
  },
)
