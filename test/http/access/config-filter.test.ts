import t from 'tap'
import { ConfigFilter } from '../../../src/http/access/config-filter.js'
import { visibleDenials } from '../../../src/http/access/sync-denials.js'
import { callerAllowed } from '../../support/caller.js'

type Report = Parameters<ConfigFilter['reload']>[0]

const agent = { settings: { nodeName: 'n1' }, services: () => new Map([['web1', { definition: { name: 'web' } }]]) }
const filterFor = (...permissions: string[]) => new ConfigFilter(callerAllowed(...permissions), agent as never)

const service = (name: string) => ({ kind: 'service', name })
const files = Object.entries({
  'web': [service('web')],
  'web-and-db': [service('web'), service('db')],
  'web-check': [{ kind: 'check', serviceId: 'web1' }],
  'node-check': [{ kind: 'check', serviceId: '' }],
  'orphan-check': [{ kind: 'check', serviceId: 'absent' }],
  'acl': [{ kind: 'acl' }],
  'unparsed': [{ kind: 'unknown' }],
}).map(([path, subjects]) => ({ path, subjects, diagnostics: [] })) as unknown as Report['files']

const reloadFor = (report: object, ...permissions: string[]) =>
  filterFor(...permissions).reload({
    files,
    changes: [],
    diagnostics: [],
    removalsWait: [],
    ...report,
  } as unknown as Report)

t.test('the API hides a config file unless the ACL token can read everything that the file declares', async t => {
  for (const [permissions, expected] of [
    [[], ''],
    [['service:read:web'], 'web web-check'],
    [['service:read:*'], 'web web-and-db web-check'],
    [['node:read:n1'], 'node-check'],
    [['acl:read'], 'acl'],
    [['service:read:*', 'node:read:n1'], 'web web-and-db web-check node-check orphan-check unparsed'],
  ] as const) {
    const filter = filterFor(...permissions)
    t.equal(
      filter
        .files(files)
        .map(({ path }) => path)
        .join(' '),
      expected,
    )
    t.equal(filter.canReadText('{'), false)
    t.equal(filterFor(...permissions, 'key:read:*').canReadText('{'), expected.includes('unparsed'))
    t.equal(reloadFor({ removalsWait: files.map(({ path }) => path) }, ...permissions).removalsWait.join(' '), expected)
    t.equal(
      reloadFor({ removalsWait: ['deleted'] }, ...permissions).removalsWait.length,
      Number(expected.includes('unparsed')),
    )
  }
})

t.test(
  'a reload report omits a changed service or check unless the ACL token can read its old and new version',
  async t => {
    const changes = [
      { kind: 'service', declared: { definition: { name: 'web' } } },
      { kind: 'service', before: { definition: { name: 'db' } }, declared: { definition: { name: 'web' } } },
      { kind: 'check', before: { definition: { serviceId: 'web1' } } },
      { kind: 'check', declared: { definition: { serviceId: '' } } },
      { kind: 'policy' },
      { kind: 'template' },
    ]
    const shown = (...permissions: string[]) =>
      reloadFor({ changes }, ...permissions).changes.map(change => changes.indexOf(change as never))
    t.strictSame(shown(), [5])
    t.strictSame(shown('service:read:web'), [0, 2, 5])
    t.strictSame(shown('service:read:*'), [0, 1, 2, 5])
    t.strictSame(shown('node:read:n1', 'acl:read'), [3, 4, 5])
  },
)

t.test('a reload report replaces the diagnostics of files that ACLs hide with one summary', async t => {
  const diagnostics = [
    { severity: 'warning', code: 'own', at: { file: 'web' } },
    { severity: 'warning', code: 'in-acl', at: { file: 'acl' } },
    { severity: 'error', code: 'duplicate', at: { file: 'web' }, other: { file: 'web-and-db' } },
    { severity: 'warning', code: 'alias-circle', at: { file: 'web' } },
  ]
  const shown = (...permissions: string[]) =>
    reloadFor({ diagnostics }, ...permissions).diagnostics.map(({ severity, code }) => `${severity} ${code}`)
  const all = ['warning own', 'warning in-acl', 'error duplicate', 'warning alias-circle']
  t.strictSame(shown('service:read:web'), ['warning own', 'error hidden-by-acl'])
  t.strictSame(shown('service:read:*', 'node:read:n1'), [...all.toSpliced(1, 1), 'warning hidden-by-acl'])
  t.strictSame(shown('service:read:*', 'node:read:n1', 'acl:read'), all)
})

t.test(
  'the API lists a service or check that failed to sync only to ACL tokens that can read its service or node',
  async t => {
    const denials = [
      { kind: 'service', id: 'web1', service: 'web', origin: {} },
      { kind: 'node', id: 'n1', service: '' },
      { kind: 'check', id: 'disk', service: '', origin: {} },
      { kind: 'service', id: 'removed', service: '' },
    ]
    const shown = (...permissions: string[]) =>
      visibleDenials({ ...agent, syncDenials: () => denials } as never, callerAllowed(...permissions)).map(
        ({ id }) => id,
      )
    t.strictSame(shown('service:read:*'), ['web1'])
    t.strictSame(shown('node:read:n1', 'service:read:db'), ['n1', 'disk'])
    t.strictSame(shown('node:read:n1', 'service:read:*'), ['web1', 'n1', 'disk', 'removed'])
  },
)

t.test('a plan does not quote a diagnostic that involves a file whose contents were not checked', async t => {
  const unchecked = { path: 'new', subjects: [{ kind: 'unchecked' }], diagnostics: [] }
  const diagnostics = [
    ['new', 'web'],
    ['web', 'new'],
  ].map(([at, other]) => ({
    severity: 'error',
    code: 'duplicate',
    message: 'a hidden name',
    at: { file: at },
    other: { file: other },
  }))
  const report = { files: [files[0], unchecked], changes: [], diagnostics, removalsWait: [] } as unknown as Report
  const shown = filterFor('service:read:web').plan(report).diagnostics
  t.equal(shown.length, 2)
  t.notMatch(JSON.stringify(shown), 'a hidden name')
})
