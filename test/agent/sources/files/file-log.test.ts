import path from 'node:path'
import t from 'tap'
import type { RecordingLog } from '../../../support/recording-log.js'
import { until } from '../../../support/until.js'
import { agentDirs, startNode } from '../../node.js'

/** Returns the lines about files since the last call. */
function reader(log: RecordingLog): () => readonly string[] {
  let seen = 0
  return () => {
    const lines = log.lines
      .slice(seen)
      .filter(({ level, message }) => level === 'info' && /config files? /.test(message))
    seen = log.lines.length
    return lines.map(({ message, fields: { file = '', hint: _hint, ...rest } }) =>
      [message, path.basename(file as string), ...Object.entries(rest).map(pair => pair.join('='))].join('|'),
    )
  }
}

t.test('the log names each file that is loaded, changed or removed, with the entries that it affects', async t => {
  const allowing = { reject_api_overrides: false }
  const dirs = agentDirs(t, { 'web.json': { services: [{ name: 'web' }, { name: 'api' }] }, 'agent.json': allowing })
  const { agent, log } = await startNode(t, dirs)
  const lines = reader(log)
  t.strictSame(lines(), [
    'config file loaded|agent.json',
    'config file loaded|web.json|added=service web, service api',
    'config file loaded|-hcl',
  ])
  const probe = { check: { id: 'probe', name: 'probe', ttl: '1h', service_id: 'web' } }
  for (const [name, content, expected] of [
    ['agent.json', allowing, undefined],
    ['web.json', { service: { name: 'web', port: 1 } }, 'changed|web.json|removed=service api|changed=service web'],
    ['probe.json', '{', 'not loaded|probe.json'],
    ['probe.json', probe, 'loaded|probe.json|added=check probe of service web'],
    ['probe.json', '{', 'not loaded; using its last valid version|probe.json'],
    ['probe.json', undefined, 'removed|probe.json|removed=check probe of service web'],
  ] as const) {
    dirs.write(name, content)
    await agent.reload('api')
    t.strictSame(lines(), expected === undefined ? [] : [`config file ${expected}`])
  }
  await agent.deregisterService('web')
  await agent.reload('api')
  t.strictSame(lines(), ['config file applied|web.json|added=service web'])
})

t.test('a deleted file is logged when its removal takes effect', async t => {
  const dirs = agentDirs(t, { 'web.json': { service: { name: 'web' } }, 'agent.json': {} })
  const { agent, log } = await startNode(t, dirs, { watch: true })
  const lines = reader(log)
  lines()
  dirs.write('web.json', undefined)
  await until('the service is removed', () => !agent.services().has('web'))
  t.strictSame(lines(), ['config file removed|web.json|removed=service web'])
})

t.test('many files, and many services in one file, get a summary', async t => {
  const names = Array.from({ length: 200 }, (_, at) => `s${100 + at}`)
  const files = Object.fromEntries(names.map(name => [`${name}.json`, { service: { name } }]))
  const services = names.map(name => ({ name: `a${name}` }))
  const { log, stop } = await startNode(t, agentDirs(t, { ...files, 'all.json': { services } }), { dev: true })
  await stop()
  const lines = reader(log)()
  t.match(lines[0], /^config file loaded\|all.json\|added=service as100, .* service as109 and 190 more$/)
  t.strictSame([lines.length, lines.at(-1)], [51, 'more config files were loaded, changed or removed||count=152'])
})
