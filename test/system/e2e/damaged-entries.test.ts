import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { openLmdbStore } from '../../../src/store/index.js'
import { startAgent, type AgentProcess } from '../../support/agent-process.js'
import { until } from '../../support/until.js'

async function damageProblems(agent: AgentProcess): Promise<readonly string[]> {
  const problems = (await (await agent.api('/v1/agent/problems')).json()) as { Code: string; Subject: string }[]
  return problems
    .filter(({ Code }) => Code === 'catalog-unreadable' || Code === 'registrations-lost')
    .map(({ Code, Subject }) => `${Code} ${path.basename(Subject)}`)
}

void t.test('undecodable keys and an emptied journal are problems, which their remedies end', async t => {
  const first = await startAgent(t)
  await first.api('/v1/agent/service/register', { method: 'PUT', body: '{"Name": "web"}' })
  await first.stop()
  const store = await openLmdbStore({ directory: path.join(first.dataDir, 'store') })
  const value = Buffer.from('garbage')
  await store.commit({ when: [], then: ['kv/a', 'kv/b'].map(key => ({ kind: 'put', key, value })) })
  await store.close()
  const journal = path.join(first.dataDir, 'registered', 'journal')
  fs.truncateSync(journal)

  const agent = await first.restart()
  t.strictSame(await damageProblems(agent), ['catalog-unreadable kv', 'registrations-lost journal.damaged'])
  const response = await agent.api('/v1/kv/a')
  t.strictSame([response.status, await response.text()], [500, 'the stored value of key "a" cannot be decoded'])

  await agent.api('/v1/kv/a', { method: 'PUT', body: 'new' })
  await agent.api('/v1/kv/b', { method: 'DELETE' })
  t.strictSame([(await agent.api('/v1/kv/a')).status, (await agent.api('/v1/kv/b')).status], [200, 404])
  await until('the journal is copied', () => fs.existsSync(`${journal}.damaged`))
  fs.rmSync(`${journal}.damaged`)
  await until('the problems end', async () => (await damageProblems(agent)).length === 0)
})
