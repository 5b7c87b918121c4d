import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { until } from '../../support/until.js'

t.test('a server without a role saves a snapshot once a file names a directory, and it can be restored', async t => {
  const agent = await startAgent(t)
  const directory = path.join(agent.directory, 'backups')
  await agent.api('/v1/kv/color', { method: 'PUT', body: 'blue' })
  writeConf(path.join(agent.conf, 'snapshots.json'), { snapshots: { directory } })
  await until('the age is a metric', async () =>
    /^consul_snapshot_age_seconds \d/m.test(await (await agent.api('/metrics')).text()),
  )
  const [name = '', ...others] = fs.readdirSync(directory)
  t.strictSame(others, [])
  await agent.api('/v1/kv/color', { method: 'DELETE' })
  const restored = await agent.api('/v1/snapshot', { method: 'PUT', body: fs.readFileSync(path.join(directory, name)) })
  t.match([restored.status, restored.headers.get('x-muster-warning')], [200, /^to go back to the previous state[^|]*$/])
  t.equal(await (await agent.api('/v1/kv/color?raw')).text(), 'blue')

  writeConf(path.join(agent.conf, 'snapshots.json'), { snapshots: { directory: path.join(directory, name) } })
  await until('the failure is a problem', async () =>
    (await (await agent.api('/v1/agent/problems')).text()).includes('snapshot-failed'),
  )
})
