import { createServer } from 'node:http'
import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { listening } from '../support/listening.js'
import { muster } from '../support/muster.js'
import { until } from '../support/until.js'

void t.test('commands mask the secret parameters in the output of a check', async t => {
  const port = await listening(
    t,
    createServer((_, response) => response.writeHead(500).end()),
  )
  const check = { http: `http://127.0.0.1:${port}/?key=Zq8vXw3k`, interval: '1s' }
  const service = { name: 'web', check, tags_from_checks: { primary: check } }
  const agent = await startAgent(t, { conf: { 'web.json': { service } } })
  for (const target of ['/v1/health/checks/web', '/v1/agent/service/web'])
    await until('the check has run', async () => (await (await agent.api(target)).text()).includes('Internal Server'))
  for (const args of [['services'], ['checks'], ['explain', 'web'], ['check', agent.conf]]) {
    const { out } = await muster(args, { agent })
    t.match(out, '?key=<hidden>', args.join(' '))
    t.notMatch(out, 'Zq8vXw3k', args.join(' '))
  }
})
