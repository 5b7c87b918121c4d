import path from 'node:path'
import t from 'tap'
import { writeFiles } from '../../declared/datacenter.js'
import { startAgent } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

t.test(
  'a running agent loads the directories that its first deployment creates, and lets them become empty',
  async t => {
    const target = path.join(temporaryDirectory(t), 'deploy')
    const agent = await startAgent(t, { conf: { 'agent.json': {} }, flags: [`-deploy-dir=${target}`] })
    const check = async (title: string, services: readonly string[], statusFlags: readonly string[]) => {
      await until(title, async () => (await muster(['status', ...statusFlags], { agent })).code === 0)
      t.strictSame(Object.keys((await (await agent.api('/v1/agent/services')).json()) as object).sort(), services)
      const { out } = await muster(['doctor'], { agent })
      t.match(out, /^ok +configuration: .*hosts.n1$/m, title)
      t.notMatch(out + agent.output(), /empty-directory|skipped-file|no config files|is not read/, title)
    }
    await check('before the first deployment', [], [])

    writeFiles(target, { 'hosts/n1/REVISION': '' })
    writeFiles(target, {
      'common/README.md': '',
      'common/ssh.json': { service: { name: 'ssh' } },
      'hosts/n1/web.json': { service: { name: 'web' } },
      'hosts/n1/REVISION': 'one',
    })
    await check('after it', ['ssh', 'web'], ['-revision=one'])

    writeFiles(target, { 'common/ssh.json': undefined, 'hosts/n1/web.json': undefined, 'hosts/n1/REVISION': 'two' })
    await check('without the last config files', [], ['-revision=two'])
  },
)
