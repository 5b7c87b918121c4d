import t from 'tap'
import { usable } from '../../client/src/instance.js'
import { pick } from '../../client/src/index.js'

const entry = (ID: string, more: object, Status = 'passing') => ({
  Node: { Node: 'n1', Address: '192.0.2.1' },
  Service: { ID, Service: 'web', Address: '', Port: 80, Tags: null, Meta: null, ...more },
  Checks: [{ Status }],
})

t.test('pick() selects a backup instance only while no instance of a preferred priority is healthy', async t => {
  const backup = entry('backup', { Priority: 2, Ports: [{ Name: 'metrics', Port: 90 }] })
  for (const chance of [0, 0.99]) t.equal(pick(usable([backup, entry('main', {})]), () => chance)?.id, 'main')
  t.hasStrict(pick(usable([backup, entry('main', {}, 'critical')])), { id: 'backup', ports: { metrics: 90 } })
})
