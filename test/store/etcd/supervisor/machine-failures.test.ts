// @requires linux
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { hasEtcdData, retryBrokenSnapshots } from '../../../../src/store/etcd/supervisor/data/data-directory.js'
import { storedLearners } from '../../../../src/store/etcd/supervisor/data/read-database.js'
import { explainExit } from '../../../../src/store/etcd/supervisor/logs/exit-cause.js'
import { parseLine } from '../../../../src/store/etcd/supervisor/logs/log-line.js'
import { next } from '../../../../src/store/etcd/supervisor/state-machine/next.js'
import { initialState, type SupervisorState } from '../../../../src/store/etcd/supervisor/state-machine/phases.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'

/* The log lines are those of etcd 3.4 and 3.5, whose system calls were made to fail. */

const logged = (level: string, msg: string, error: string): string => JSON.stringify({ level, msg, error })
const fatal = (msg: string, error: string): string => logged('fatal', msg, error)
const inBbolt = ['goroutine 1 [running]:', 'go.etcd.io/bbolt.(*DB).allocate(0xc0000b4458)']
const busError = ['fatal error: fault', '[signal SIGBUS: bus error code=0x2 addr=0x7f pc=0x46]', ...inBbolt]
const invalidDatabase = [logged('panic', 'failed to open database', 'invalid database')]

void t.test('a failure of the machine is reported with its cause, and is never damage', async t => {
  const disk = /^the disk is read-only or broken/
  const files = /^it cannot open more files/
  const memory = /^it has run out of memory or threads/
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [[fatal('failed to save Raft hard state and entries', 'write wal/0-0.wal: input/output error')], disk],
    [[fatal('discovery failed', 'read wal/0-0.wal: stale file handle')], disk],
    [[fatal('failed to open WAL', 'no locks available')], disk],
    [[fatal('failed to purge snap file', 'open member/snap: too many open files')], files],
    [[fatal('failed to create WAL', 'open member/wal: too many open files in system')], files],
    [['panic: mmap allocate error: cannot allocate memory', ...inBbolt], memory],
    [['fatal error: runtime: out of memory', ...inBbolt], memory],
    [['runtime/cgo: pthread_create failed: Resource temporarily unavailable'], memory],
    [
      [
        logged('warn', 'failed to read a snap file', 'read 2-15.snap: input/output error'),
        fatal('failed to open WAL', 'wal: file not found'),
      ],
      disk,
    ],
  ]
  for (const [lines, reason] of cases)
    t.match(explainExit(lines.map(parseLine), 2, undefined), { kind: 'crash', reason }, lines.join(' '))
  t.equal(explainExit([parseLine(fatal('failed to open WAL', 'wal: file not found'))], 2, undefined).kind, 'damaged')
})

const child = { pid: 7, started: 's', isFromPreviousAgent: false }
const booting = { kind: 'booting', child, isRestart: true } as const
const serving = { kind: 'up', child, hasServed: true, since: 0, backOffMs: 400 } as const

const exit = (state: SupervisorState, lines: readonly string[], signal?: string): SupervisorState =>
  next(state, {
    on: 'exited',
    at: 0,
    ...(signal === undefined ? { code: 2 } : { signal }),
    lines: lines.map(parseLine),
    isDiskFull: false,
    isDirectoryIntact: true,
  }).state

void t.test('an etcd that fails at its start for lack of files or memory is started again', async t => {
  const state = { ...initialState, phase: booting }
  t.equal(exit(state, [fatal('discovery failed', 'open wal: too many open files')]).phase.kind, 'awaiting-disk')
  t.equal(
    exit(state, [fatal('discovery failed', 'cannot fetch cluster info from peer urls')]).phase.kind,
    'awaiting-disk',
  )
  t.equal(exit(state, [], 'SIGKILL').phase.kind, 'awaiting-disk')
})

void t.test('an exit that a failed read can explain counts as damage only the second time', async t => {
  for (const [phase, lines, retry] of [
    [booting, invalidDatabase, 'launching'],
    [serving, busError, 'backing-off'],
  ] as const) {
    const first = exit({ ...initialState, phase }, lines)
    t.equal(first.phase.kind, retry)
    t.match(exit({ ...first, phase }, lines).phase, { kind: 'halted', isDamaged: true })
  }
})

void t.test('data that cannot be read does not count as missing or invalid', async t => {
  const directory = temporaryDirectory(t)
  const member = path.join(directory, 'data/member')
  fs.mkdirSync(member, { recursive: true })
  t.equal(hasEtcdData(directory), false)
  fs.symlinkSync('wal', path.join(member, 'wal'))
  t.equal(hasEtcdData(directory), true)
  // The start of this file cannot be read.
  await t.rejects(storedLearners('/proc/self/mem'), { code: 'EIO' })
})

void t.test('a Raft snapshot that etcd has set aside gets its name back', async t => {
  const snap = 'data/member/snap'
  const directory = temporaryDirectory(t, { data: { member: { snap: { '2-15.snap.broken': 'x', 'db': 'y' } } } })
  retryBrokenSnapshots(directory)
  t.strictSame(fs.readdirSync(path.join(directory, snap)).sort(), ['2-15.snap', 'db'])
})
