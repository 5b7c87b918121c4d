import assert from 'node:assert'
import t from 'tap'
import { checkSteps } from './check-steps.js'
import { Scenario } from './steps.js'

void t.test('the job passes harmless commits, and confines harmful ones to one machine', t => {
  // With this seed, the fleet has roles, and the commit breaks a helper of the daily check of web on every host.
  const scenario = new Scenario(177)
  scenario.drain('web@client1')
  assert.ok(scenario.deployHarmful(['break a script']))
  scenario.restart('client2')
  scenario.planMishap({ kind: 'stale' })
  assert.ok(scenario.deployHarmless(['change a setting']))
  scenario.failInstance('db@client1')
  scenario.deployRepair('revert')
  scenario.planMishap({ kind: 'failed copy', connection: 3 })
  assert.ok(scenario.deployHarmless(['move a service to another machine', 'change a key'], 2))
  scenario.planMishap({ kind: 'no flags' }, true)
  assert.ok(scenario.deployHarmless(['misspell a tag']))
  assert.ok(scenario.deployRevert())
  scenario.addSpare()
  assert.ok(scenario.editByHand(['edit a check']))
  scenario.planMishap({ kind: 'no flags' })
  assert.ok(scenario.deployHarmless(['change a setting that needs a restart']))
  scenario.deploySquash()
  return checkSteps(t, scenario.steps)
})
