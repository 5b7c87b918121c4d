import t from 'tap'
import { isPassing, worstStatus } from '../../src/catalog/index.js'
import type { Check, Instance } from '../../src/catalog/index.js'
import { revision } from '../../src/store/index.js'
import { checkData, nodeData, serviceData } from './samples.js'

const at = { created: revision(1), modified: revision(1) }
const check = (status: string, id = 'c'): Check => ({
  ...checkData({ id, status }),
  ...at,
  serviceName: '',
  serviceTags: [],
})
const instance = (checks: readonly Check[]): Instance => ({
  node: { ...nodeData({ node: 'n1' }), ...at },
  service: { ...serviceData({ id: 'web' }), ...at },
  checks,
})

const maintenance = (id: string): Check => check('critical', id)

for (const { name, checks, passing, worst } of [
  { name: 'a service without checks is passing', checks: [], passing: true, worst: 'passing' },
  {
    name: 'a service instance whose checks all pass is passing',
    checks: [check('passing'), check('passing')],
    passing: true,
    worst: 'passing',
  },
  {
    name: 'a service instance with a warning check and a passing check has the status warning',
    checks: [check('warning'), check('passing')],
    passing: false,
    worst: 'warning',
  },
  {
    name: 'a critical check followed by a warning makes a service instance critical',
    checks: [check('critical'), check('warning')],
    passing: false,
    worst: 'critical',
  },
  {
    name: 'a warning followed by a critical check makes a service instance critical',
    checks: [check('warning'), check('critical')],
    passing: false,
    worst: 'critical',
  },
  {
    name: 'an unknown check status is not passing, and does not count for the worst status',
    checks: [check('odd'), check('passing')],
    passing: false,
    worst: 'passing',
  },
  {
    name: 'node maintenance makes a service instance critical',
    checks: [maintenance('_node_maintenance'), check('passing')],
    passing: false,
    worst: 'critical',
  },
  {
    name: 'a service instance in maintenance with a critical check is critical',
    checks: [check('critical'), maintenance('_service_maintenance:web')],
    passing: false,
    worst: 'critical',
  },
] as const) {
  void t.test(name, async t => {
    t.equal(isPassing(instance(checks)), passing)
    t.equal(worstStatus(checks), worst)
  })
}
