import t from 'tap'
import type { Agent } from '../../src/agent/agent.js'
import { check, service } from './definitions.js'
import { agentDirs, startNode } from './node.js'

const register = (agent: Agent, definition = service('web')) =>
  agent.registerService({ definition, replaceExistingChecks: false })

void t.test('an agent rejects every write until it has restored its persisted registrations', async t => {
  const starting = { code: 'AGENT_STARTING', status: 503 }
  const beforeStart = async (agent: Agent): Promise<void> => {
    await t.rejects(register(agent), starting)
    await t.rejects(agent.deregisterService('web'), starting)
    await t.rejects(agent.registerCheck(check('up')), starting)
    await t.rejects(agent.deregisterCheck('up'), starting)
    await t.rejects(agent.reportTtl('up', 'passing', ''), starting)
    await t.rejects(agent.setMaintenance(undefined, true, ''), starting)
  }
  const { agent } = await startNode(t, agentDirs(t), { beforeStart })
  await t.resolves(register(agent))
})
