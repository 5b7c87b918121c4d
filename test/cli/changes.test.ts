import t from 'tap'
import { localTime } from '../../src/cli/changes/local-time.js'
import type { DnsExplanation, InstanceExplanation } from '../../src/cli/explain/explanation.js'
import { withLastChanges } from '../../src/cli/explain/last-changes.js'
import type { ChangeJson } from '../../src/model/api/changes.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { timeWindow } from '../../src/cli/changes/time-window.js'

const row = (Kind: ChangeJson['Kind'], Action: string, more: Partial<ChangeJson> = {}): ChangeJson => ({
  Time: new Date(2026, 0, 31, 3, 12, 4).toISOString(),
  Server: 's1',
  Kind,
  Action,
  Node: 'n1',
  Subject: 'web on n1',
  Message: '',
  ...(Kind !== 'node' && { Service: 'web', ServiceID: 'web' }),
  ...more,
})

const now = new Date(2026, 0, 31, 12, 6)
const january = (day: number, hour = 0, minute = 0, ms = 0) => new Date(2026, 0, day, hour, minute, 0, ms).toISOString()

t.test('a time is an age, a day, a local time, a time with a zone or Unix time', async t => {
  for (const [text, expected] of Object.entries({
    '2h': '2h',
    '7d': '168h0m0s',
    '1d12h ago': '36h0m0s',
    '3:12': january(31, 3, 12),
    '23:00:30': january(30, 23, 0, 30_000),
    'Today': january(31),
    'yesterday 03:12': january(30, 3, 12),
    '2026-01-02': january(2),
    '2026-01-02 03:12': january(2, 3, 12),
    '2026-01-02T03:12:00+01:00': '2026-01-02T02:12:00.000Z',
    '2026-01-02 3:12 +0100': '2026-01-02T02:12:00.000Z',
    '2026-01-02 03:12:00 UTC': '2026-01-02T03:12:00.000Z',
    '1767225600': '2026-01-01T00:00:00.000Z',
    '@1767225600.5': '2026-01-01T00:00:00.500Z',
    '1767225600123': '2026-01-01T00:00:00.123Z',
  }))
    t.equal(timeWindow({ since: text, until: undefined }, +now).since, expected, text)
  for (const since of ['', '2', '20260102', '-1h', '25:61', 'noon', '2026-13-01', '2026-02-30', '2026-02-30T03:12Z'])
    t.throws(() => timeWindow({ since, until: undefined }, +now), { code: 'USAGE' }, since)
})

t.test('the end of a window depends on its start, and cannot precede it', async t => {
  for (const [since, until, ...expected] of [
    ['12:01', '12:16', january(31, 12, 1), january(31, 12, 16)],
    ['07:00', '07:00', january(31, 7), january(31, 7, 1, -1)],
    ['09:00', '23:00', january(31, 9), january(31, 23)],
    ['14:00', '15:00', january(30, 14), january(30, 15)],
    ['18:00', '09:00', january(30, 18), january(31, 9)],
    ['2h', '18:00', '2h', january(31, 18)],
    [undefined, '12:16', undefined, january(31, 12, 16)],
    [undefined, '23:00', undefined, january(30, 23)],
    ['2026-01-02 03:10', '03:15', january(2, 3, 10), january(2, 3, 15)],
    ['03:10', '2026-01-02 03:15', january(2, 3, 10), january(2, 3, 15)],
    ['2026-01-02', '2026-01-02', january(2), january(3, 0, 0, -1)],
    ['2026-01-02', '2026-01-04', january(2), january(4)],
    ['yesterday', 'today', january(30), january(32, 0, 0, -1)],
  ])
    t.strictSame(Object.values(timeWindow({ since, until }, +now)), expected, `${since} to ${until}`)
  for (const [since, until] of [
    ['1m', '2h'],
    ['11:00', '09:00'],
    ['12:16', '12:01'],
    ['1h', '09:00'],
    ['today', 'yesterday'],
    ['2026-01-03', '2026-01-02'],
  ])
    t.throws(() => timeWindow({ since, until }, +now), /is before -since/, `${since} to ${until}`)
})

t.test("a time is printed with its date unless that is today's", async t => {
  t.equal(localTime(row('node', '').Time, now), '03:12:04')
  t.equal(localTime(row('node', '').Time, new Date(2026, 1, 1)), '2026-01-31 03:12:04')
})

t.test('control characters are escaped in both formats, and missing entries are reported', async t => {
  const Changes = [row('check', 'critical', { Message: '\u001b[2J\u009b\nforged' })]
  const body = { Changes, Truncated: true, Unresponsive: ['s2'], Cursor: '' }
  const { port, requests } = await startApiStub(t, { 'GET /v1/changes': { body } })
  t.strictSame(await commandLine(['changes', '-service', 'web', '-since', '2h'], { port }), {
    code: 0,
    out: '2026-01-31 03:12:04  web on n1  critical  \\u001b[2J\\u009b\\nforged\n',
    err: 'Earlier changes are not shown; narrow the selection, or raise -limit.\nWarning: no response from s2. Changes recorded there are missing unless another server has copied them.\n',
  })
  t.strictSame(requests, ['GET /v1/changes?service=web&since=2h'])
  const { out } = await commandLine(['changes', '-format=json'], { port })
  t.strictSame(JSON.parse(out), body)
  t.match(out, /^[ -~\n]+$/)
})

t.test('a search that did not finish does not claim that nothing matches', async t => {
  const body = { Changes: [], Truncated: false, Unresponsive: ['s2'], Cursor: '' }
  const { port } = await startApiStub(t, { 'GET /v1/changes': { body } })
  t.match(await commandLine(['changes'], { port }), { err: /\nNothing was found, but the search is incomplete.\n$/ })
})

t.test('an agent without a change log is named as the reason', async t => {
  const { port } = await startApiStub(t, {})
  t.match(await commandLine(['changes'], { port }), { code: 1, err: /has no change log\n.*-http-addr/ })
})

t.test('explain shows the change that excludes an instance from DNS, and otherwise the latest', async t => {
  const instance = (InDNS: boolean, Status: string) =>
    ({
      ID: 'web',
      Node: 'n1',
      InDNS,
      Checks: [{ CheckID: 'a', Status }],
      Maintenance: [],
    }) as unknown as InstanceExplanation
  const explained = (changes: readonly ChangeJson[], ...Instances: InstanceExplanation[]) =>
    withLastChanges({ InDNS: Instances.some(one => one.InDNS), Instances } as unknown as DnsExplanation, changes)
  const failed = row('check', 'critical', { ID: 'a' })
  const passed = row('check', 'passing', { ID: 'b' })
  const changes = [failed, passed, row('node', 'restarting'), row('check', 'critical', { ServiceID: 'other' })]
  t.equal(explained(changes, instance(false, 'critical')).Instances[0]?.LastChange, failed)
  t.equal(explained(changes, instance(true, 'passing')).Instances[0]?.LastChange, passed)
  const removed = row('service', 'deregistered')
  t.equal(explained([failed, removed]).LastChange, removed)
  t.equal(explained([removed, passed], instance(true, 'passing')).LastChange, undefined)
})
