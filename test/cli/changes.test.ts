import t from 'tap'
import { localTime, timeParameter } from '../../src/cli/changes/local-time.js'
import type { ChangeRow } from '../../src/cli/changes/report.js'
import type { DnsExplanation, InstanceExplanation } from '../../src/cli/explain/explanation.js'
import { withLastChanges } from '../../src/cli/explain/last-changes.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'

const row = (Kind: ChangeRow['Kind'], Action: string, more: Partial<ChangeRow> = {}): ChangeRow => ({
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

t.test('a time is an age, a local time or a time with a zone', async t => {
  const now = new Date(2026, 0, 31, 12)
  for (const [text, expected] of Object.entries({
    '2h': '2h',
    '3:12': new Date(2026, 0, 31, 3, 12).toISOString(),
    '23:00:30': new Date(2026, 0, 30, 23, 0, 30).toISOString(),
    '2026-01-02': new Date(2026, 0, 2).toISOString(),
    '2026-01-02 03:12': new Date(2026, 0, 2, 3, 12).toISOString(),
    '2026-01-02T03:12:00+01:00': '2026-01-02T02:12:00.000Z',
  }))
    t.equal(timeParameter('since', text, now), expected, text)
  for (const text of ['', '2d', '-1h', '25:61', 'noon', '2026-13-01'])
    t.throws(() => timeParameter('since', text, now), { code: 'USAGE' }, text)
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
    err: 'Earlier changes are not shown; narrow the selection, or raise -limit.\nWarning: the changes that s2 recorded are missing: no response.\n',
  })
  t.strictSame(requests, ['GET /v1/changes?service=web&since=2h'])
  const { out } = await commandLine(['changes', '-format=json'], { port })
  t.strictSame(JSON.parse(out), body)
  t.match(out, /^[ -~\n]+$/)
})

t.test('an agent without a change log is named as the reason', async t => {
  const { port } = await startApiStub(t, {})
  t.match(await commandLine(['changes'], { port }), { code: 1, err: /has no change log\n.*0\.4\.0/ })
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
  const explained = (changes: readonly ChangeRow[], ...Instances: InstanceExplanation[]) =>
    withLastChanges({ InDNS: Instances.some(one => one.InDNS), Instances } as unknown as DnsExplanation, changes)
  const [failed, passed] = [row('check', 'critical', { ID: 'a' }), row('check', 'passing', { ID: 'b' })]
  const changes = [failed, passed, row('node', 'restarting'), row('check', 'critical', { ServiceID: 'other' })]
  t.equal(explained(changes, instance(false, 'critical')).Instances[0]?.LastChange, failed)
  t.equal(explained(changes, instance(true, 'passing')).Instances[0]?.LastChange, passed)
  const removed = row('service', 'deregistered')
  t.equal(explained([failed, removed]).LastChange, removed)
  t.equal(explained([removed, passed], instance(true, 'passing')).LastChange, undefined)
})
