import t from 'tap'
import { advisoryProblems } from '../../../src/app/problems/check-problems.js'
import { agentDirs, startNode } from '../../agent/node.js'
import { callerAllowed } from '../../support/caller.js'

void t.test('the checks beyond the limit are counted in one problem, as far as the caller may read them', async t => {
  const service = (name: string, length: number) => ({
    name,
    checks: Array.from({ length }, () => ({ ttl: '1h', advisory: true })),
  })
  const { agent } = await startNode(t, agentDirs(t, { 'a.json': { services: [service('web', 53), service('db', 5)] } }))
  const problems = advisoryProblems(agent)(callerAllowed('service:read:web'))
  t.equal(problems.length, 51)
  t.equal(problems.at(-1)?.cause, 'this problem also applies to 3 other checks')
})
