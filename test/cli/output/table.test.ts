import t from 'tap'
import { age } from '../../../src/cli/services/check-lines.js'
import { serviceStatusOf } from '../../../src/cli/services/list.js'
import { renderText } from '../../../src/cli/output/style.js'
import { statusLayout, table } from '../../../src/cli/output/table.js'
import type { CheckJson } from '../../../src/model/api/catalog.js'
import { startApiStub } from '../../support/api-stub.js'
import { commandLine } from '../../support/command-line.js'

t.test('a table of statuses is wrapped to the terminal width, and is not wrapped without a terminal', async t => {
  const layout = (width?: number) => statusLayout({ width, color: false }, 0)
  const rows = [
    ['ID', 'Tags', 'Reason'],
    ['web', 'a,b,c', 'x'.repeat(60)],
    ['db', '-', '-'],
  ]
  t.equal(table(rows, layout()), `ID   Tags   Reason\nweb  a,b,c  ${'x'.repeat(60)}\ndb   -      -\n`)
  t.equal(
    table(rows, layout(40)),
    `ID   Tags   Reason\nweb  a,b,c  ${['x'.repeat(28), 'x'.repeat(28), 'xxxx'].join(`\n${' '.repeat(12)}`)}\ndb   -      -\n`,
  )
  const wide = [
    ['ID', 'Tags', 'Reason'],
    ['i'.repeat(30), 't'.repeat(200), 'r'.repeat(200)],
  ]
  for (const width of [5, 30, 60, 80, 100, 300, 1000]) {
    t.ok(
      table(wide, layout(width))
        .trimEnd()
        .split('\n')
        .every(line => line.length <= width),
      `${width} columns`,
    )
  }
  t.equal(table(wide, layout(1000)), table(wide), 'a table that fits is not wrapped')
  t.equal(table([]), '')
  t.equal(table([['a\u001b[2J', 'b\nc']]), 'a\\u001b[2J  b\\nc\n')
})

t.test('a table wraps its cells to the terminal width, at spaces where it can', async t => {
  const rows = [
    ['ID', 'Message'],
    ['  0123456789', 'the check of web is critical: connection refused'],
    ['db', '-'],
  ]
  t.strictSame(table(rows, { width: 34 }).split('\n'), [
    'ID            Message',
    '  0123456789  the check of web is',
    '              critical: connection',
    '              refused',
    'db            -',
    '',
  ])
  t.equal(table(rows, { width: 62 }), table(rows), 'a table that fits is unchanged')
})

t.test('a table that is too wide breaks no word, and continues on an indented line', async t => {
  const rows = [
    ['ID', 'Address', 'Status', 'Origin', 'Reason'],
    ['payments-api', '10.0.12.34:8080', 'maintenance', 'conf/payments-api.json5:1', 'maintenance: new disk'],
    ['db', '10.0.0.1', 'passing', '-', '-'],
  ]
  t.strictSame(
    table(rows, { width: 60 })
      .split('\n')
      .map(line => line.trimEnd()),
    [
      'ID            Address          Status',
      '    Origin  Reason',
      'payments-api  10.0.12.34:8080  maintenance',
      '    conf/payments-api.json5:1  maintenance: new disk',
      'db            10.0.0.1         passing',
      '',
    ],
  )
})

t.test('commands wrap their tables in a terminal, and print one line for each row to a pipe', async t => {
  const long = 'x'.repeat(100)
  const Tags = { role: 'node', dc: long }
  const { port } = await startApiStub(t, {
    'GET /v1/agent/members': { body: [{ Name: 'n1', Addr: '10.0.0.1', Port: 8301, Status: 1, ProtocolCur: 2, Tags }] },
    'GET /v1/catalog/nodes': { body: [{ Node: long, ID: '', Address: '10.0.0.1', Datacenter: 'dc1' }] },
    'GET /v1/catalog/services': { body: { web: [long] } },
    'GET /v1/operator/raft/configuration': {
      body: { Servers: [{ ID: long, Node: 'n1', Address: '', ProtocolVersion: '3' }] },
    },
    'GET /v1/changes': {
      body: {
        Changes: [{ Time: '2026-03-10T12:00:00Z', Subject: 'web', Action: 'set', Message: long }],
        Unresponsive: [],
      },
    },
  })
  for (const line of ['members', 'catalog nodes', 'catalog services -tags', 'operator raft list-peers', 'changes']) {
    const { code, out } = await commandLine(line.split(' '), { port, width: 80 })
    t.strictSame([code, out.split('\n').filter(one => one.length > 80)], [0, []], line)
    t.match((await commandLine(line.split(' '), { port })).out, long, line)
  }
})

t.test('a CLI table colors only its status column, and only if color is enabled', async t => {
  const rows = [
    ['Check', 'Status', 'Output'],
    ['critical', 'critical', 'critical'],
    ['b', 'passing', ''],
    ['c', 'warning', ''],
    ['d', 'odd', ''],
  ]
  t.equal(
    renderText(table(rows, statusLayout({ color: true, width: undefined }, 1))),
    [
      'Check     Status    Output',
      'critical  \u001b[31mcritical\u001b[0m  critical',
      'b         \u001b[32mpassing\u001b[0m   ',
      'c         \u001b[33mwarning\u001b[0m   ',
      'd         odd       ',
      '',
    ].join('\n'),
  )
  t.notMatch(renderText(table(rows, statusLayout({ color: false, width: 80 }, 1))), '\u001b')
})

t.test('the age of a check status is formatted with its two largest time units', async t => {
  const now = Date.parse('2026-03-10T12:00:00Z')
  const cases: readonly (readonly [string | undefined, string])[] = [
    ['2026-03-10T12:00:00Z', '0s'],
    ['2026-03-10T11:59:18Z', '42s'],
    ['2026-03-10T11:55:00Z', '5m'],
    ['2026-03-10T11:54:55Z', '5m5s'],
    ['2026-03-10T09:59:01Z', '2h'],
    ['2026-03-10T08:30:00Z', '3h30m'],
    ['2026-03-07T08:30:00Z', '3d3h'],
    ['2025-03-10T12:00:00Z', '365d'],
    ['2026-03-10T12:00:09Z', '0s'],
    [undefined, '-'],
    ['nonsense', '-'],
  ]
  for (const [time, shown] of cases) t.equal(age(time, now), shown)
})

t.test("services list takes a service's status and reason from maintenance, else from its worst check", async t => {
  const check = (id: string, Status: string, Output: string, more: Partial<CheckJson> = {}): CheckJson => ({
    Node: 'n1',
    CheckID: id,
    Name: `the ${id}`,
    Status,
    Notes: '',
    Output,
    ServiceID: 'web',
    ServiceName: 'web',
    ServiceTags: [],
    Type: '',
    Interval: '',
    Timeout: '',
    ExposedPort: 0,
    Definition: {},
    CreateIndex: 0,
    ModifyIndex: 0,
    ...more,
  })
  const mark = check('_service_maintenance:web', 'critical', '', { Notes: 'moves to\nanother rack' })
  const cases: readonly (readonly [string, readonly CheckJson[], string, string])[] = [
    ['no checks', [], 'passing', ''],
    ['all checks passing', [check('a', 'passing', 'ok')], 'passing', ''],
    ['another service', [check('a', 'critical', 'no', { ServiceID: 'db' })], 'passing', ''],
    ['warning', [check('a', 'passing', 'ok'), check('b', 'warning', '\n hot \nrest')], 'warning', 'the b: hot'],
    [
      'critical before warning',
      [check('a', 'warning', 'hot'), check('b', 'critical', 'gone')],
      'critical',
      'the b: gone',
    ],
    ['a check without output', [check('b', 'critical', '')], 'critical', 'the b'],
    ['a check of the node', [check('disk', 'critical', 'full', { ServiceID: '' })], 'critical', 'the disk: full'],
    ['maintenance before critical', [check('b', 'critical', 'gone'), mark], 'critical', 'maintenance: moves to'],
    [
      'maintenance of the node',
      [check('_node_maintenance', 'critical', '', { ServiceID: '', Notes: 'kernel' })],
      'critical',
      'node maintenance: kernel',
    ],
  ]
  for (const [what, checks, Status, Reason] of cases)
    t.strictSame(
      serviceStatusOf('web', checks),
      { Status, Reason, ...(what.startsWith('maintenance') && { Maintenance: true }) },
      what,
    )
})
