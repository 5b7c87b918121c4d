import t from 'tap'
import { LocalState } from '../../../src/agent/local-state.js'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { checkData, serviceData } from '../../../src/agent/sync/catalog-data.js'
import { compare, sameNode, union } from '../../../src/agent/sync/compare.js'
import type { Check } from '../../../src/catalog/index.js'
import { checkFields } from '../../../src/model/catalog/check-fields.js'
import { nodeFields } from '../../../src/model/catalog/node-fields.js'
import { serviceFields } from '../../../src/model/catalog/service-fields.js'
import { revision } from '../../../src/store/index.js'
import { sampleOf } from '../../support/field-samples.js'
import { check, putWithChecks, service } from '../definitions.js'
import { own, servers } from '../syncing.js'

const revisions = { created: revision(1), modified: revision(1) }

/** Returns the corrections for a catalog whose copies of a service and a check differ in these fields. */
function corrections(serviceChange: object, checkChange: object, ignoreOutput = false) {
  const local = new LocalState({ discardOutput: false, now: () => 0 })
  putWithChecks(local, service('web'), apiOrigin)
  local.putCheck(check('disk'), apiOrigin)
  const stored = { ...checkData('n1', local.checks().get('disk')!), serviceName: '', serviceTags: [] }
  const remote = {
    node: { ...own, ...revisions },
    services: [{ ...serviceData('n1', service('web')), ...revisions, ...serviceChange }],
    checks: [{ ...stored, ...revisions, ...checkChange }],
  }
  const result = compare(local, remote, own, { ignoreOutput, consulService: undefined })
  const written = [...result.changes.put.services, ...result.changes.put.checks].map(({ id }) => id)
  return { written, reasons: result.corrections.map(({ entry, reason }) => `${entry.kind} ${entry.id}: ${reason}`) }
}

t.test('a full anti-entropy sync writes nothing if the catalog matches, treating null as an empty map', async t => {
  t.strictSame(corrections({ meta: null, taggedAddresses: {} }, { since: 5 }), { written: [], reasons: [] })
})

t.test('a full anti-entropy sync rewrites a service if any field differs in the catalog', async t => {
  for (const { key, shape } of serviceFields.fields.filter(({ key }) => key !== 'node' && key !== 'id'))
    t.strictSame(
      corrections({ [key]: sampleOf(shape) }, {}),
      { written: ['web'], reasons: ['service web: changed by someone else'] },
      key,
    )
})

t.test('a full anti-entropy sync rewrites a check if any field differs in the catalog', async t => {
  for (const { key, shape } of checkFields.apiFields.filter(({ key }) => key !== 'node' && key !== 'id'))
    t.strictSame(
      corrections({}, { [key]: sampleOf(shape) }),
      { written: ['disk'], reasons: ['check disk: changed by someone else'] },
      key,
    )
})

t.test('a full anti-entropy sync that ignores check output still corrects the status', async t => {
  t.strictSame(corrections({}, { output: 'other' }, true).written, [])
  t.strictSame(corrections({}, { status: 'warning' }, true).written, ['disk'])
})

t.test('anti-entropy treats the node in the catalog as out of date if any one of its fields differs', async t => {
  const isSame = (change: object) =>
    sameNode({ node: { ...own, ...revisions, ...change }, services: [], checks: [] }, own)
  t.ok(isSame({}))
  for (const { key, shape } of nodeFields.apiFields.filter(({ key }) => key !== 'node'))
    t.notOk(isSame({ [key]: sampleOf(shape) }), key)
})

t.test(
  "a full anti-entropy sync updates a check's outdated service name or tags, without logging it as a correction",
  async t => {
    const result = (stored: object, enableTagOverride = false) => {
      const local = new LocalState({ discardOutput: false, now: () => 0 })
      const web = service('web', { tags: ['new'], enableTagOverride, checks: [check('up')] })
      putWithChecks(local, web, apiOrigin)
      const up = {
        ...checkData('n1', local.checks().get('up')!),
        serviceName: 'web',
        serviceTags: ['new'],
        ...revisions,
      }
      const services = [{ ...serviceData('n1', web), ...revisions }]
      const remote = { node: { ...own, ...revisions }, services, checks: [{ ...up, ...stored }] }
      const { changes, corrections } = compare(local, remote, own, { ignoreOutput: false, consulService: undefined })
      return [changes.put.checks.length, corrections.length]
    }
    t.strictSame(result({}), [0, 0])
    t.strictSame(result({ serviceName: 'old' }), [1, 0])
    t.strictSame(result({ serviceTags: ['old'] }), [1, 0])
    t.strictSame(result({ serviceTags: ['old'] }, true), [0, 0])
  },
)

t.test(
  'a full anti-entropy sync removes unknown checks, but not serfHealth or those of the consul service',
  async t => {
    const local = new LocalState({ discardOutput: false, now: () => 0 })
    const checks = [
      ['serfHealth', ''],
      ['raft', 'consul'],
      ['unknown', ''],
    ].map(([id, serviceId]) => ({ id, serviceId }) as Check)
    const remote = { node: { ...own, ...revisions }, services: [], checks }
    t.strictSame(compare(local, remote, own, { ignoreOutput: false, consulService: servers }).changes.remove.checks, [
      'unknown',
    ])
  },
)

t.test('merging two anti-entropy requests retains all services and checks; the second wins per ID', async t => {
  const request = (port: number, ...ids: string[]) => ({
    node: own,
    put: { services: ids.map(id => serviceData('n1', service(id, { port }))), checks: [] },
    remove: { services: [], checks: ids },
  })
  const { put, remove } = union(request(1, 'a', 'b'), request(2, 'b', 'c'))
  t.strictSame(
    put.services.map(({ id, port }) => `${id}:${port}`),
    ['a:1', 'b:2', 'c:2'],
  )
  t.strictSame(remove.checks, ['a', 'b', 'c'])
})
