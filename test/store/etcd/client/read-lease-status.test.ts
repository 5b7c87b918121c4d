import t from 'tap'
import { decodeRecord, encodeRecord, type LeaseRecord } from '../../../../src/store/etcd/client/read-lease/record.js'
import {
  honorMs,
  leaseMs,
  nextLeaseStatus,
  type ReadLeaseStatus,
} from '../../../../src/store/etcd/client/read-lease/lease-status.js'

const self = { instance: 'me', runId: '1' }
const record = (state: LeaseRecord['state'], instance: string, runId: string): LeaseRecord => ({
  state,
  instance,
  runId,
  address: `${instance}:8301`,
})
const free: ReadLeaseStatus = { kind: 'free' }
const own: ReadLeaseStatus = { kind: 'own' }
const other = (runId: string, until: number): ReadLeaseStatus => ({
  kind: 'other',
  runId,
  address: 'you:8301',
  until,
})

void t.test(
  'a server derives who holds the lease for quorum-free reads, and until when, from each stored lease record',
  async t => {
    const cases: readonly (readonly [string, ReadLeaseStatus, LeaseRecord | undefined, ReadLeaseStatus])[] = [
      ['there is none', free, undefined, free],
      ['none any more', other('7', 900), undefined, free],
      ['another server takes it', free, record('held', 'you', '7'), other('7', 1000 + honorMs)],
      ['it renews it', other('7', 900), record('held', 'you', '7'), other('7', 1000 + honorMs)],
      ['it gives it up', other('7', 1900), record('released', 'you', '7'), free],
      ['it is broken: its time goes on as it was', other('7', 1200), record('broken', 'you', '7'), other('7', 1200)],
      ['a broken one is found at the start', free, record('broken', 'you', '7'), other('7', 1000 + honorMs)],
      ['another run of that server', other('7', 1200), record('held', 'you', '8'), other('8', 1000 + honorMs)],
      ['this server takes it', free, record('held', 'me', '1'), own],
      ['a former run of this server had it', free, record('held', 'me', '0'), free],
      ['this server lost it', own, record('broken', 'me', '1'), free],
    ]
    for (const [name, before, found, after] of cases)
      t.strictSame(nextLeaseStatus(before, found, self, 1000), after, name)
  },
)

void t.test('other servers honor the lease for quorum-free reads for longer than its holder uses it', async t => {
  t.ok(honorMs > leaseMs)
})

void t.test(
  'records of the lease for quorum-free reads round-trip, and an unreadable record counts as a broken lease',
  async t => {
    const held = record('held', 'you', '7')
    t.strictSame(decodeRecord(encodeRecord(held)), held)
    for (const text of [
      '',
      'null',
      '[]',
      '{}',
      '{"state":"mine"}',
      '{"state":"held","instance":1,"life":"7","address":""}',
    ])
      t.matchStrict(decodeRecord(Buffer.from(text)), { state: 'broken', instance: '', runId: '' }, text)
  },
)
