import t from 'tap'
import { register } from '../../../src/catalog/index.js'
import type { Catalog, ServiceQuery } from '../../../src/catalog/index.js'
import { select } from '../../../src/model/queries/select.js'
import { openCatalog } from '../samples.js'
import { serviceQuery } from './samples.js'

async function fill(catalog: Catalog): Promise<void> {
  const instance = (node: string, meta: Record<string, string> | null, service: object, checks: object[]) =>
    catalog.execute(
      register({
        node,
        address: '192.0.2.1',
        meta,
        service: { id: `w-${node}`, name: 'web', ...service },
        checks: checks.map(check => ({ name: 'c', status: 'passing', serviceId: `w-${node}`, ...check })),
      }),
    )
  await instance('a', { rack: 'r1', zone: 'z' }, { tags: ['v1'], meta: { tier: 'gold' } }, [{ id: 'c1' }])
  await instance('b', { rack: 'r2' }, { tags: ['V1', 'Canary'] }, [{ id: 'c2', status: 'warning' }])
  await instance('c', null, { tags: ['v2'] }, [{ id: 'c3', status: 'critical' }])
  await instance('d', null, {}, [])
  await instance('e', null, {}, [{ id: 'disk', status: 'critical', serviceId: '' }, { id: 'c5' }])
}

void t.test('a prepared query filters instances by health, tags and metadata', async t => {
  const { catalog } = await openCatalog(t)
  await fill(catalog)
  const cases: [string, Partial<ServiceQuery>, string][] = [
    ['no filter excludes only critical instances', {}, 'abd'],
    ['only passing', { onlyPassing: true }, 'ad'],
    ['an ignored service check', { ignoreCheckIds: ['c3'] }, 'abcd'],
    ['an ignored node check', { ignoreCheckIds: ['disk'] }, 'abde'],
    ['an ignored warning', { onlyPassing: true, ignoreCheckIds: ['c2'] }, 'abd'],
    ['check IDs are case-sensitive', { ignoreCheckIds: ['C3'] }, 'abd'],
    ['tags are case-insensitive', { tags: ['v1'] }, 'ab'],
    ['all of several tags', { tags: ['v1', 'CANARY'] }, 'b'],
    ['an excluded tag', { tags: ['!canary'] }, 'ad'],
    ['a required and an excluded tag', { tags: ['v1', '!canary'] }, 'a'],
    ['empty filters exclude nothing', { tags: [], ignoreCheckIds: [], nodeMeta: {}, serviceMeta: {} }, 'abd'],
    ['node metadata', { nodeMeta: { rack: 'r2' } }, 'b'],
    ['all of the node metadata', { nodeMeta: { rack: 'r1', zone: 'other' } }, ''],
    ['Object.prototype keys are not metadata', { nodeMeta: { constructor: 'x' } }, ''],
    ['service metadata', { serviceMeta: { tier: 'gold' } }, 'a'],
    ['Connect instances only', { connect: true }, ''],
  ]
  for (const [what, criteria, expected] of cases) {
    t.equal(
      select(catalog.health.instances('web'), serviceQuery(criteria))
        .map(({ node }) => node.node)
        .join(''),
      expected,
      what,
    )
  }
})
