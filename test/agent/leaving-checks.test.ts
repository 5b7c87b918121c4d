import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { until } from '../support/until.js'
import { agentDirs, startNode } from './node.js'

void t.test('a script that is deleted with its check does not fail while the removal waits', async t => {
  const dirs = agentDirs(t, { 'web.json': { service: { name: 'web' } }, 'REVISION': 'one' })
  const script = path.join(dirs.conf, 'check.js')
  fs.writeFileSync(script, '')
  const args = [process.execPath, script]
  dirs.write('check.json', { enable_local_script_checks: true, check: { name: 'script', args, interval: '1s' } })
  const { agent } = await startNode(t, dirs, { watch: true })
  await until('the check passes', () => agent.checks().get('script')?.status === 'passing')
  dirs.write('check.json', { enable_local_script_checks: true })
  await until('the removal waits', () => agent.lastReload.removalsWait.length > 0 || !agent.checks().has('script'))
  fs.rmSync(script)
  const statuses = new Set<string>()
  await until('the check is removed', () => {
    const check = agent.checks().get('script')
    if (check !== undefined) statuses.add(check.status)
    return check === undefined
  })
  statuses.delete('passing')
  t.strictSame([...statuses], [])
})
