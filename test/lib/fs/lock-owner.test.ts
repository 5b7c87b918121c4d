import t from 'tap'
import { createOwner, isOwnerAlive, parseOwner, releaseOwner, systemProcesses } from '../../../src/lib/fs/lock-owner.js'
import type { Owner, ProcessTable } from '../../../src/lib/fs/lock-owner.js'

const table = (overrides: Partial<ProcessTable>): ProcessTable => ({
  pid: 10,
  boot: () => 'boot-1',
  started: () => '500',
  isAlive: () => true,
  ...overrides,
})

void t.test('the LMDB directory lock is held only while the process that wrote it is still running', t => {
  const record: Owner = { pid: 20, token: 'x', boot: 'boot-1', started: '500' }
  const cases: [string, Owner, ProcessTable, boolean][] = [
    ['a running process', record, table({}), true],
    ['a running process whose record has no boot ID or start time', { pid: 20, token: 'x' }, table({}), true],
    ['a running process if the boot ID is unreadable', record, table({ boot: () => undefined }), true],
    ['a running process whose start time is unreadable', record, table({ started: () => undefined }), true],
    ['a dead process', record, table({ isAlive: () => false }), false],
    ['another process with the same PID', record, table({ started: () => '501' }), false],
    ['a process from before the last boot', record, table({ boot: () => 'boot-2' }), false],
    ['an earlier process with our PID', { ...record, pid: 10 }, table({}), false],
    [
      'a running process on a system without process start times',
      { pid: 20, token: 'x' },
      table({ boot: () => undefined, started: () => undefined }),
      true,
    ],
  ]
  for (const [name, owner, processes, held] of cases) t.equal(isOwnerAlive(owner, processes), held, name)
  t.end()
})

void t.test('the process that creates an LMDB directory lock counts as its holder until it releases the lock', t => {
  const owner = createOwner(systemProcesses)
  t.equal(owner.pid, process.pid)
  t.equal(isOwnerAlive(owner, systemProcesses), true)
  t.strictSame(parseOwner(JSON.stringify(owner)), owner)
  releaseOwner(owner)
  t.equal(isOwnerAlive(owner, systemProcesses), false)
  t.equal(systemProcesses.isAlive(process.pid), true)
  t.equal(systemProcesses.isAlive(2 ** 30), false)
  t.end()
})

void t.test('an invalid owner record in the LMDB directory lock parses as undefined', t => {
  for (const text of ['', 'x', 'null', '[]', '{}', '{"pid":"1","token":"x"}', '{"pid":1}'])
    t.equal(parseOwner(text), undefined, text)
  t.end()
})
