import t from 'tap'
import { agentDirs, startNode } from '../node.js'

void t.test('a report flushes the status of a TTL check only if it changes that status', async t => {
  const dirs = agentDirs(t, { 'backup.json': { check: { id: 'backup', name: 'backup', ttl: '24h' } } })
  const { agent, persistence } = await startNode(t, dirs)
  const flushed: unknown[] = []
  persistence.flushStatuses = async () => void flushed.push(persistence.restore().statuses.get('backup')?.status)
  for (const status of ['passing', 'passing', 'critical'] as const) await agent.reportTtl('backup', status, '')
  t.strictSame(flushed, ['passing', 'critical'])
})
