import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { explainExit } from '../../../../src/store/etcd/supervisor/logs/exit-cause.js'
import { parseLine } from '../../../../src/store/etcd/supervisor/logs/log-line.js'
import { EtcdLogParser } from '../../../../src/store/etcd/supervisor/logs/log-parser.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'

const inBbolt = 'go.etcd.io/bbolt.(*Cursor).next(0xc0000b4458)'
const inRaft = 'go.etcd.io/raft/v3.(*raft).Step(0xc0000b4458)'
const badAddress = 'fatal error: fault'
const outOfRange = 'panic: runtime error: index out of range [7] with length 3'

const report = (error: string, ...goroutines: readonly string[]): readonly string[] => [
  error,
  ...goroutines.flatMap((frame, at) => [`goroutine ${at + 1} [running]:`, 'runtime.sigpanic()', frame]),
]
const fatal = (msg: string, error: string): readonly string[] => [JSON.stringify({ level: 'fatal', msg, error })]

void t.test('a crash in the storage library is damage, and a crash elsewhere is not', async t => {
  const cases: readonly (readonly [readonly string[], string])[] = [
    [report('panic: freepages: failed to get all reachable pages (page 0: invalid type: unknown<00>)'), 'damaged'],
    [report('panic: assertion failed: Page expected to be: 8, but self identifies as 0'), 'damaged'],
    [report('panic: invalid page type: 9: 10', inBbolt), 'damaged'],
    [report('panic: pgids not sorted', 'go.etcd.io/bbolt/internal/freelist.(*hashMap).Init(0xc0)'), 'damaged'],
    [report(outOfRange, inBbolt), 'damaged'],
    [report(outOfRange, 'go.etcd.io/etcd/server/v3/storage/mvcc.restoreIntoIndex.func1()'), 'damaged'],
    [report(badAddress, inBbolt, inRaft), 'damaged'],
    [report(badAddress, 'go.etcd.io/etcd/api/v3/mvccpb.(*KeyValue).Unmarshal(0xc0)'), 'damaged'],
    [fatal('failed to open database', 'checksum error'), 'damaged'],
    [fatal('failed to unmarshal mvccpb.KeyValue', 'proto: illegal wireType 7'), 'damaged'],
    [report(outOfRange, inRaft), 'crash'],
    [report(badAddress, inRaft, inBbolt), 'crash'],
    [report('fatal error: runtime: out of memory', inBbolt), 'crash'],
    [report('panic: write db: no space left on device', inBbolt), 'crash'],
    [fatal('failed to open database', 'cannot allocate memory'), 'crash'],
  ]
  for (const [lines, kind] of cases)
    t.equal(explainExit(lines.map(parseLine), 2, undefined).kind, kind, lines.join(' '))
})

void t.test('the cause of a crash is found in a report with the stacks of many goroutines', async t => {
  const lines = report(badAddress, inBbolt, ...Array.from({ length: 500 }, () => inRaft))
  const directory = temporaryDirectory(t)
  fs.writeFileSync(path.join(directory, 'etcd.log'), `${'starting\n'.repeat(300)}${lines.join('\n')}\n`)
  const parser = new EtcdLogParser(directory, new FakeClock(), new RecordingLog())
  t.match(explainExit(parser.lines, 2, undefined), { kind: 'damaged', reason: badAddress })
  t.equal(parser.lines.length, 200)
  parser.close()
})

void t.test('the stored bytes that a panic quotes are hidden', async t => {
  t.equal(
    parseLine('panic: key[1]=(hex)736563726574 on leaf page(7)').message,
    'panic: key[1]=(hidden) on leaf page(7)',
  )
})
