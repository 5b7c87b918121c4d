import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { commandLine } from '../../support/command-line.js'
import { until } from '../../support/until.js'

t.test('the status of a single server follows files that are emptied, misnamed or dangling', async t => {
  const web = { service: { name: 'web' } }
  const agent = await startAgent(t, { conf: { 'web.json': web } })
  const file = (name: string): string => path.join(agent.conf, name)
  const expect = async (code: number, pattern: RegExp): Promise<void> => {
    const matches = async () => {
      const result = await commandLine(['status'], { port: agent.http })
      return pattern.test(result.out) && result
    }
    t.match(await until(`the status matches ${pattern}`, matches), { code })
  }
  const expectFine = () => expect(0, /the only server is healthy.*every agent runs what its files say\nServices/s)
  await expectFine()
  fs.truncateSync(file('web.json'))
  await expect(2, /web\.json is empty, so its last valid version runs/)
  fs.writeFileSync(file('web.json'), JSON.stringify(web))
  await expectFine()

  fs.writeFileSync(file('db.yaml'), '')
  await expect(0, /warning: \S+db\.yaml is not read/)
  fs.symlinkSync('missing', file('link.json'))
  await expect(2, /link\.json is a link to nothing/)
  for (const name of ['db.yaml', 'link.json']) fs.unlinkSync(file(name))
  await expectFine()
})
