import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

// The generator reads the metrics of every role from the source. This test catches one that it does not recognize.
t.test('the metrics reference lists every metric that an agent exports, with its type and labels', async t => {
  const template = { contents: 'text', destination: path.join(temporaryDirectory(t), 'out') }
  const service = { name: 'web', check: { ttl: '1h' } }
  const agent = await startAgent(t, { conf: { 'web.json': { service, template, enable_syslog: true } } })
  const exported = await (await agent.api('/metrics')).text()
  const page = fs.readFileSync('docs/reference/metrics.md', 'utf8').split('\n')
  const metrics = [...exported.matchAll(/^# TYPE (\S+) (\w+)\n(?:\1\{(.*)\})?/gm)]
  t.ok(metrics.length > 80)
  for (const [, name = '', type, series = ''] of metrics) {
    const labels = [...series.matchAll(/(?:^|",)(\w+)="/g)].map(([, label]) => `\`${label}\``)
    const expected = name.startsWith('consul_') ? [`| \`${name}\` | ${type} |`, ...labels] : [`\`${name}\``]
    t.ok(
      page.some(line => expected.every(part => line.includes(part))),
      expected.join(' '),
    )
  }
})
