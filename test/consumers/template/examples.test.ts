import fs from 'node:fs'
import t from 'tap'
import { readText } from '../../support/read-text.js'
import { instance, Rig } from './support.js'

const filesIn = (folder: string): readonly string[] => fs.readdirSync(folder).map(name => `${folder}/${name}`)

/** The here-documents of the manual that list instances. */
const inManual = ['README.md', ...filesIn('docs').filter(file => file.endsWith('.md'))].flatMap(file =>
  Array.from(readText(file).matchAll(/<<'?EOF'?\n(.*?)^EOF$/gms), ([, text = '']) => [file, text] as const).filter(
    ([, text]) => /\{\{.*\bservice "/.test(text),
  ),
)

t.test('a service name, ID or address cannot inject lines or words into the documented example templates', async t => {
  const rig = new Rig(t)
  const Tags = ['lb', 'metrics']
  const instances = [
    instance('a', 'good', { Tags }),
    instance('a', 'a\nadded', { Tags }),
    instance('a', 'a added', { Tags }),
    instance('a', 'b', { Tags, Address: '10.0.0.9\nadded' }),
    instance('a', 'c', { Tags, Address: '10.0.0.9:1 added' }),
  ]
  for (const name of ['web', 'shop']) rig.api.set(`/v1/health/service/${name}`, instances)
  rig.api.set('/v1/catalog/services?names-only=', { 'web': Tags, 'web\nadded': Tags })
  rig.api.set('/v1/catalog/nodes', [{ Node: 'a\nadded', Address: '10.0.0.1' }])
  const examples = [...inManual, ...filesIn('conf.example/templates').map(file => [file, readText(file)] as const)]
  t.ok(inManual.length >= 2)
  rig.declare(Object.fromEntries(examples.map(([, contents], at) => [at, { contents }])))
  for (const [at, [file]] of examples.entries()) {
    await rig.status(String(at), ({ state }) => state === 'ok')
    const output = rig.read(String(at)) ?? ''
    t.match(output, '10.0.0.1', file)
    // Within a JSON string, the text adds nothing.
    t.notMatch(output.replace(/"(?:[^"\\\n]|\\.)*"/g, ''), /\sadded/, file)
  }
})

t.test('the Prometheus template uses metrics_port, then the port named metrics, then the default port', async t => {
  const rig = new Rig(t)
  const service = { Tags: ['metrics'], Port: 80 }
  const Ports = [
    { Name: 'Metrics', Port: 90 },
    { Name: 'http', Port: 80, Default: true },
  ]
  rig.api.set('/v1/catalog/services?names-only=', { web: service.Tags })
  rig.api.set('/v1/health/service/web', [
    instance('a', 'a', { ...service, Ports, Meta: { metrics_port: '70' } }),
    instance('a', 'b', { ...service, Ports }),
    instance('a', 'c', service),
  ])
  rig.declare({ targets: { contents: readText('conf.example/templates/prometheus.ctmpl') } })
  await rig.status('targets', ({ state }) => state === 'ok')
  t.strictSame(rig.read('targets')?.match(/:\d+/g), [':70', ':90', ':80'])
})

const lb = (service: object = {}) => ({ Tags: ['lb'], ...service })

/** Renders an example for the service `web`, and returns its `server` lines. */
async function servers(rig: Rig, contents: string, instances: readonly object[]): Promise<readonly string[]> {
  rig.api.set('/v1/catalog/services?names-only=', { web: ['lb'] })
  rig.api.set('/v1/health/service/web', instances)
  await rig.restart()
  rig.declare({ out: { contents } })
  await rig.status('out', ({ state }) => state === 'ok')
  return rig.read('out')?.match(/(?<=^ +server ).*|^10\S+(?= web\.service)/gm) ?? []
}

t.test('one setting at the top of an example adds the failing instances once too few pass', async t => {
  const rig = new Rig(t)
  const down = { CheckID: 'c', Status: 'critical' }
  const instances = [
    instance('a', 'web', lb()),
    ...['b', 'c', 'd'].map(node => instance(node, 'web', lb(), down)),
    instance('e', 'web', lb({ Priority: 2 })),
    instance('f', 'web', lb(), { CheckID: 'serfHealth', Status: 'critical' }),
    instance('g', 'web', lb(), { CheckID: '_service_maintenance:web', Status: 'critical' }),
  ]
  for (const name of ['haproxy', 'nginx', 'hosts'])
    for (const [setting, expected, servesCritical] of [
      ['false', '1 5b', false],
      ['true', '1 5b', false],
      ['"40%"', '1 5', false],
      ['"50%"', '1 2 3 4 5', true],
    ] as const) {
      const contents = readText(`conf.example/templates/${name}.ctmpl`).replace(':= false -}}', `:= ${setting} -}}`)
      const lines = await servers(rig, contents, instances)
      const found = lines.map(line => `${/10\.0\.0\.(\d)/.exec(line)?.[1]}${line.includes('backup') ? 'b' : ''}`)
      t.equal(found.join(' '), name === 'hosts' ? expected.replace('b', '') : expected, `${name} ${setting}`)
      t.equal(rig.templates.statuses()[0]?.servesCritical, servesCritical)
    }
})

t.test('serveCritical rejects other settings and other lists', async t => {
  const rig = new Rig(t)
  rig.declare({
    setting: { contents: '{{ service "web" "any" | serveCritical 50 }}' },
    passing: { contents: '{{ service "web" | serveCritical true }}' },
    list: { contents: '{{ split "," "a" | serveCritical true }}' },
  })
  const errorOf = async (name: string) =>
    (await rig.status(name, ({ state }) => state === 'failed')).lastError?.message.text
  t.match(await errorOf('passing'), 'the list has no critical instances')
  t.match(await errorOf('setting'), 'expected true, false or a percentage')
  t.match(await errorOf('list'), 'expected instances')
})

t.test('the HAProxy template scales weights above 256, separately for backups', async t => {
  const rig = new Rig(t)
  const contents = readText('conf.example/templates/haproxy.ctmpl')
  for (const [active, backups, expected] of [
    [[256, 9, 1, 0], [], '256 9 1 0'],
    [[900, 100], [], '256 28'],
    [[65535, 1, 0], [], '256 1 0'],
    [[9, 1], [9000, 1000], '9 1 256 28'],
  ] as const) {
    const instances = [...active, ...backups].map((Passing, at) =>
      instance('a', `web${at}`, lb({ Weights: { Passing }, Priority: at < active.length ? 1 : 2 })),
    )
    const lines = await servers(rig, contents, instances)
    t.equal(lines.map(line => /weight (\d+)/.exec(line)?.[1]).join(' '), expected)
  }
})
