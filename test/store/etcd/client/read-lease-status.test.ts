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
      ['no record', free, undefined, free],
      ['the record is deleted', other('7', 900), undefined, free],
      ['another server acquires it', free, record('held', 'you', '7'), other('7', 1000 + honorMs)],
      ['the holder renews it', other('7', 900), record('held', 'you', '7'), other('7', 1000 + honorMs)],
      ['the holder releases it', other('7', 1900), record('released', 'you', '7'), free],
      ['a revoked lease has the same expiry', other('7', 1200), record('broken', 'you', '7'), other('7', 1200)],
      ['a revoked lease is found at startup', free, record('broken', 'you', '7'), other('7', 1000 + honorMs)],
      ['the holder has restarted', other('7', 1200), record('held', 'you', '8'), other('8', 1000 + honorMs)],
      ['this server acquires it', free, record('held', 'me', '1'), own],
      ['this server held it before a restart', free, record('held', 'me', '0'), free],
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
  'records of the lease for quorum-free reads round-trip, and an unreadable record counts as a revoked lease',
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
