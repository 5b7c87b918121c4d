import path from 'node:path'
import t, { type Test } from 'tap'
import { declaredNames } from '../../../src/deploy/plan/declared-names.js'
import { servicesAtRisk } from '../../../src/deploy/plan/lost-names.js'
import type { LiveInstance } from '../../../src/deploy/plan/types.js'
import { ConfigVersion } from '../../../src/config/plan/version.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { decide, hostOf } from './support.js'

/** The names of the server `S` with this configuration. */
function namesOf(t: Test, config: object) {
  const root = temporaryDirectory(t, { 'a.json': JSON.stringify(config) })
  const side = { root, checkout: root, paths: [root] }
  return declaredNames(new ConfigVersion({ before: side, after: side }, side, {}))
}

const instance: LiveInstance = {
  node: { name: 'S', meta: { rack: 'a' } },
  service: { id: 'web', name: 'web', tags: [], meta: { v: '1' } },
  checks: [],
}

t.test('a host declares its own instances and those of its external nodes, with names in lower case', async t => {
  const tags_from_checks = { Main: { tcp: 'localhost:80', interval: '10s' } }
  const { instances, nodeMeta } = namesOf(t, {
    node_meta: { rack: 'a' },
    service: { id: 'Web-1', name: 'Web', tags: ['Blue'], tags_from_checks, meta: { v: '1' } },
    nodes: [{ name: 'RDS', address: '192.0.2.1', meta: { rack: 'b' }, service: { name: 'db' } }],
    kv: [{ key: 'a', value: '' }],
  })
  const common = { hasTagOverride: false, origin: 'a.json:1' }
  t.strictSame(
    [...instances.values()].map(instance => ({ ...instance, origin: path.basename(instance.origin) })),
    [
      { node: '', id: 'Web-1', service: 'web', tags: ['blue'], checkTags: ['main'], meta: { v: '1' }, ...common },
      { node: 'rds', id: 'db', service: 'db', tags: [], checkTags: [], meta: {}, ...common },
    ],
  )
  t.strictSame(Object.fromEntries(nodeMeta), { '': { rack: 'a' }, 'rds': { rack: 'b' } })
})

t.test('a query is declared under its name in DNS, and a template with a star', async t => {
  const { queries } = namesOf(t, {
    prepared_queries: [
      { name: 'Fast', service: { service: 'web' } },
      { name: 'geo-', template: { type: 'name_prefix_match' }, service: { service: 'db' } },
    ],
  })
  t.strictSame(
    [...queries].map(([name, { query }]) => `${name} ${query.service.service}`),
    ['fast.query web', 'geo-*.query db'],
  )
})

t.test('a query is lost if an edit of metadata leaves it no instance', async t => {
  const query = { name: 'q', service: { service: 'web', node_meta: { rack: 'a' }, service_meta: { v: '1' } } }
  const config = (node_meta: object, meta: object, tags: string[] = []) => ({
    node_meta,
    service: { name: 'web', meta, tags },
    prepared_queries: [query],
  })
  const declared = config({ rack: 'a' }, { v: '1' })
  const table = [
    ['the node moves', declared, config({ rack: 'b' }, { v: '1' }), ['q.query s']],
    ['the service loses its key', declared, config({ rack: 'a' }, {}), ['q.query s']],
    ['other keys are added', declared, config({ rack: 'a', x: 'y' }, { v: '1', x: 'y' }), []],
    ['the values come from elsewhere', config({}, { v: '0' }), config({}, { v: '0' }, ['new']), []],
    ['the instance gets another ID', declared, { ...declared, service: { ...declared.service, id: 'web-2' } }, []],
  ] as const
  for (const [edit, before, after, expected] of table) {
    const fields = { s: { before: namesOf(t, before), after: namesOf(t, after) } }
    const { losses } = decide({ s: '' }, { fields, live: { instances: [instance] } })
    t.strictSame(
      losses.map(({ name, hosts }) => `${name} ${hosts.map(host => host.name).join()}`),
      expected,
      edit,
    )
  }
})

t.test('a query is lost if an edit of the node excludes an instance from the API', async t => {
  const prepared_queries = [{ name: 'q', service: { service: 'web', node_meta: { rack: 'a' } } }]
  const inRack = (rack: string) => namesOf(t, { node_meta: { rack }, prepared_queries })
  const fields = { s: { before: inRack('a'), after: inRack('b') } }
  const { losses } = decide({ s: '' }, { fields, live: { instances: [instance] } })
  t.match(losses, [{ name: 'q.query', hosts: [{ name: 's' }] }])
})

t.test('a host with invalid settings declares no metadata', async t => {
  t.strictSame(Object.fromEntries(namesOf(t, { bind_addr: 'nowhere' }).nodeMeta), { '': {} })
})

t.test('the services at risk are those with an edited instance, and those that a query selects', async t => {
  const table = [
    ['web db > web db:main', ['db']],
    ['> web', []],
    ['q=Old > q=new', ['old', 'new']],
    ['geo*=web >', []],
  ] as const
  for (const [change, expected] of table) t.strictSame([...servicesAtRisk([hostOf('s', change)])], expected, change)
  const unknown = hostOf('a', 'web >', { before: undefined })
  t.strictSame([...servicesAtRisk([unknown])], [], 'unknown files')
})
