// @requires dig
import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { dig } from '../../support/dig.js'
import { until } from '../../support/until.js'

t.test('the DNS server logs as the component dns', async t => {
  const agent = await startAgent(t, { dev: true, flags: ['-recursor=127.0.0.1:1'] })
  await dig(agent, 'example.test')
  await until('the failure is logged', () => agent.output().includes('recursor failed'))
  t.match(agent.output(), /\] +dns: recursor failed/)
})
