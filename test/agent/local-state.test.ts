import t from 'tap'
import { apiOrigin } from '../../src/agent/sources/api/kind.js'
import { fileKind } from '../../src/agent/sources/files/kind.js'
import { LocalState, type LocalChange } from '../../src/agent/local-state.js'
import type { EntryOrigin } from '../../src/agent/sources/source.js'
import { check, putWithChecks, service } from './definitions.js'

const api: EntryOrigin = apiOrigin
const file = (line: number): EntryOrigin => ({ source: fileKind, at: { file: 'web.json', line, column: 1 } })

/** Creates a local state. `announced` returns the notifications since its last call. */
function observed(discardOutput = false) {
  const local = new LocalState({ discardOutput, now: () => 0 })
  const changes: LocalChange[] = []
  local.subscribe(change => {
    changes.push(change)
  })
  return { local, announced: () => changes.splice(0).map(({ kind, id, op }) => `${kind} ${id} ${op}`) }
}

t.test('re-registering an unchanged service emits no change event and retains its check results', async t => {
  const { local, announced } = observed()
  const web = () => service('web', { port: 80, checks: [check('web-ttl')] })
  putWithChecks(local, web(), api)
  t.strictSame(announced(), ['service web put', 'check web-ttl put'])
  local.setStatus('web-ttl', 'passing', 'fine')
  announced()
  putWithChecks(local, web(), api)
  t.strictSame(announced(), [])
  t.match(local.checks().get('web-ttl'), { status: 'passing', output: 'fine' })
})

t.test('re-registering a changed service retains the status and output of its existing checks', async t => {
  const { local, announced } = observed()
  putWithChecks(local, service('one', { tags: ['a'], checks: [check('service:one')] }), api)
  local.putCheck(check('extra', { serviceId: 'one' }), api)
  local.setStatus('service:one', 'passing', 'fine')
  announced()
  putWithChecks(local, service('one', { tags: ['c'], checks: [check('service:one', { notes: 'new' })] }), api)
  t.match(local.checks().get('service:one'), { status: 'passing', output: 'fine', notes: 'new', serviceTags: ['c'] })
  t.strictSame(
    local.checks().get('extra')?.serviceTags,
    ['a'],
    'a separately registered check retains the tags that the service had at that time',
  )
  t.strictSame(announced(), ['service one put', 'check service:one put'])
})

t.test('renaming a service updates all its checks, and new tags update the declared ones', async t => {
  const { local } = observed()
  local.putService(service('s', { name: 'db' }), file(1))
  local.putCheck(check('declared', { serviceId: 's' }), file(2))
  local.mark('s', '')
  const copies = () => local.checksOfService('s').map(one => [one.serviceName, ...one.serviceTags].join())
  local.putService(service('s', { name: 'web' }), file(1))
  t.strictSame(copies(), ['web', 'web'])
  local.putService(service('s', { name: 'web', tags: ['v2'] }), file(1))
  t.strictSame(copies(), ['web,v2', 'web'])
})

t.test('a check result emits a change event only if the status or the output differs', async t => {
  const { local, announced } = observed()
  local.putCheck(check('c'), api)
  announced()
  const cases = [
    {
      status: 'critical',
      output: 'first',
      announces: ['check c status'],
      why: 'the first result counts as a status change',
    },
    { status: 'critical', output: 'second', announces: ['check c output'] },
    { status: 'critical', output: 'second', announces: [] },
    { status: 'passing', output: 'second', announces: ['check c status'] },
  ] as const
  for (const { status, output, announces } of cases) {
    local.setStatus('c', status, output)
    t.strictSame(announced(), announces)
    t.match(local.checks().get('c'), { status, output })
  }
  local.setStatus('absent', 'passing', '')
  t.strictSame(announced(), [])
  local.putCheck(check('silent', { status: 'passing' }), api)
  announced()
  local.setStatus('silent', 'passing', '')
  t.strictSame(announced(), ['check silent status'], 'a first result counts even if it equals the declared status')
})

t.test('discard_check_output drops new check outputs and clears existing ones', async t => {
  const { local, announced } = observed(true)
  local.putCheck(check('c'), api)
  announced()
  local.setStatus('c', 'passing', 'text')
  t.equal(local.checks().get('c')?.output, '')
  local.discardOutput(false)
  local.setStatus('c', 'passing', 'text')
  t.equal(local.checks().get('c')?.output, 'text')
  local.discardOutput(true)
  t.equal(local.checks().get('c')?.output, '')
})

t.test('maintenance mode adds one critical check to the service or node', async t => {
  const { local, announced } = observed()
  putWithChecks(local, service('web', { tags: ['x'] }), api)
  announced()
  t.equal(local.mark('absent', ''), false)
  t.equal(local.mark('web', 'upgrade'), true)
  t.equal(local.mark('web', 'other'), true)
  t.strictSame(announced(), ['check _service_maintenance:web put'])
  t.matchStrict(local.checks().get('_service_maintenance:web'), {
    name: 'Service Maintenance Mode',
    status: 'critical',
    notes: 'upgrade',
    output: '',
    serviceId: 'web',
    serviceName: 'web',
    serviceTags: ['x'],
    type: 'maintenance',
  })
  local.mark(undefined, '')
  t.matchStrict(local.checks().get('_node_maintenance'), {
    name: 'Node Maintenance Mode',
    serviceId: '',
    notes: 'Maintenance mode is enabled for this node, but no reason was provided. This is a default message.',
  })
  local.removeService('web')
  t.strictSame([...local.checks().keys()], ['_node_maintenance'], 'a maintenance check is removed with its service')
})

t.test("moving a service's definition to another line of its config file emits no change event", async t => {
  const { local, announced } = observed()
  putWithChecks(local, service('web', { checks: [check('c')] }), file(2))
  announced()
  const services = local.services().changes
  const checks = local.checks().changes
  putWithChecks(local, service('web', { checks: [check('c')] }), file(9))
  t.strictSame(announced(), [])
  t.ok(local.services().changes > services && local.checks().changes > checks, 'but the change counters advance')
  t.strictSame([local.services().get('web')?.origin, local.checks().get('c')?.origin], [file(9), file(9)])
})

t.test('a check that moves to another service survives the removal of the first service', async t => {
  const { local } = observed()
  putWithChecks(local, service('a', { checks: [check('c')] }), api)
  local.setStatus('c', 'passing', 'fine')
  putWithChecks(local, service('b', { checks: [check('c')] }), api)
  local.removeService('a')
  t.match(local.checks().get('c'), { serviceId: 'b', status: 'passing' })
  t.strictSame(local.checksOfService('a'), [])
})

t.test('waiting for a local service returns true when its hash changes, and false on timeout or abort', async t => {
  const { local } = observed()
  t.equal(await local.waitForService('absent', 'whatever', 1000), true, 'a missing service counts as changed')
  putWithChecks(local, service('moving', { port: 1, meta: { a: '1', b: '2' } }), api)
  const hash = local.services().get('moving')?.contentHash ?? ''
  t.match(hash, /^[0-9a-f]{16}$/)
  t.equal(await local.waitForService('moving', 'other', 1000), true)
  t.equal(await local.waitForService('moving', hash, 5), false)
  const abort = new AbortController()
  const aborted = local.waitForService('moving', hash, 60_000, abort.signal)
  abort.abort()
  t.equal(await aborted, false)
  const changed = local.waitForService('moving', hash, 60_000)
  putWithChecks(local, service('moving', { port: 1, meta: { b: '2', a: '1' } }), api)
  t.equal(local.services().get('moving')?.contentHash, hash, 'key order does not affect the hash')
  putWithChecks(local, service('moving', { port: 2 }), api)
  t.equal(await changed, true)
  const gone = local.waitForService('moving', local.services().get('moving')?.contentHash ?? '', 60_000)
  local.removeService('moving')
  t.equal(await gone, true)
})

t.test('with enable_tag_override, tags set in the catalog survive re-registering the unchanged service', async t => {
  const { local, announced } = observed()
  const open = () => service('open', { tags: ['mine'], enableTagOverride: true })
  putWithChecks(local, open(), api)
  announced()
  local.adoptTags('open', ['theirs'])
  t.strictSame(local.services().get('open')?.definition.tags, ['theirs'])
  putWithChecks(local, open(), api)
  t.strictSame(local.services().get('open')?.definition.tags, ['theirs'])
  t.strictSame(announced(), [])
})

t.test('the reportable checks follow edits and removals', async t => {
  const { local } = observed()
  const reportable = () => local.reportableChecks().map(({ id, status }) => `${id} ${status}`)
  local.putCheck(check('plain'), api)
  local.putCheck({ ...check('disk'), advisory: true }, api)
  local.putCheck(check('renamed'), { ...api, originalId: 'taken' })
  local.setStatus('disk', 'warning', '')
  t.strictSame(reportable(), ['disk warning', 'renamed critical'])
  local.putCheck(check('disk'), api)
  local.removeCheck('renamed')
  local.putCheck(check('renamed'), api)
  t.strictSame(reportable(), [])
})
