import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf, type AgentProcess } from '../../support/agent-process.js'
import { commandLine } from '../../support/command-line.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

/** Undefined removes a file. */
function deploy({ conf }: AgentProcess, REVISION: string, files: Readonly<Record<string, unknown>> = {}): void {
  for (const [name, content] of Object.entries<unknown>({ ...files, REVISION })) {
    if (content === undefined) fs.rmSync(path.join(conf, name))
    else writeConf(path.join(conf, name), content)
  }
}

const status = ({ http: port }: AgentProcess, revision: string, wait = '2m') =>
  commandLine(['status', `-revision=${revision}`, `-wait=${wait}`], { port })

/** Rejects if the status passes meanwhile. */
async function untilFailing(agent: AgentProcess, revision: string, reason: RegExp): Promise<void> {
  const codes = new Set()
  await until(`the status matches ${reason}`, async () => {
    const { code, out } = await status(agent, revision, '0s')
    codes.add(code)
    if (code !== 2 || !reason.test(out)) throw new Error(out)
    return true
  })
  if (codes.has(0)) throw new Error(`the status has passed before it matched ${reason}`)
}

t.test('when the wait ends, the keys, templates and removals of the revision are applied', async t => {
  const directory = temporaryDirectory(t, { source: 'one', value: 'one' })
  const at = (name: string): string => path.join(directory, name)
  const conf = {
    'main.json': {
      kv: [{ key: 'k', file: at('value') }],
      templates: [{ source: at('source'), destination: at('out') }],
    },
    'old.json': { service: { name: 'old' }, kv: [{ key: 'old', value: '' }] },
    'REVISION': 'aaa',
  }
  let agent = await startAgent(t, { conf })
  const get = async (route: string): Promise<string> => (await agent.api(route)).text()
  t.match(await status(agent, 'aaa'), { code: 0 })
  for (const name of ['source', 'value']) fs.writeFileSync(at(name), 'two')
  deploy(agent, 'bbb')
  t.match(await status(agent, 'bbb'), { code: 0 })
  t.strictSame([fs.readFileSync(at('out'), 'utf8'), await get('/v1/kv/k?raw')], ['two', 'two'])
  const commit = '9be0d11c4f2a91c09be0d11c4f2a91c09be0d11c'
  deploy(agent, commit, { 'old.json': undefined })
  t.match(await status(agent, commit), { code: 0 })
  t.notMatch((await get('/v1/kv/?keys')) + (await get('/v1/catalog/services')), 'old')
  t.match(await get('/v1/agent/metrics?format=prometheus'), `revision="${commit}"} 1`)
  await until('it is in the change log', async () => (await get('/v1/changes')).includes(`revision ${commit} in`))
  await until('it is logged', () => agent.output().includes(commit))

  deploy(agent, 'ddd', { 'bad.json': { service: { nmae: 'x' } } })
  await untilFailing(agent, 'ddd', /runs 9be0\w+; \S+bad.json:\d is invalid/)
  await agent.stop()
  agent = await agent.restart()
  await untilFailing(agent, 'ddd', /runs 9be0\w+; \S+bad.json:\d is invalid/)
  deploy(agent, 'eee', { 'bad.json': { datacenter: 'dc2' } })
  await untilFailing(agent, 'eee', /runs 9be0\w+; the new value of datacenter requires a restart/)
  await untilFailing(agent, 'eee', /Unmet +n1: the agent needs a restart for datacenter/)
})

t.test('an edited check must succeed, and without automatic reloads the revision waits', async t => {
  let code: number | undefined = 200
  const held: http.ServerResponse[] = []
  const server = http.createServer((_, response) => {
    if (code === undefined) held.push(response)
    else response.writeHead(code).end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => {
    server.close().closeAllConnections()
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const check = { interval: '1s', timeout: '10m', failures_before_critical: 9999 }
  const web = (route: string) => ({ 'web.json': { service: { name: 'web', check: { ...check, http: url + route } } } })
  const agent = await startAgent(t, {
    conf: { ...web('/a'), 'agent.json': { auto_reload_config: false }, 'REVISION': 'aaa' },
  })
  t.match(await status(agent, 'aaa'), { code: 0 })
  code = undefined
  deploy(agent, 'bbb', web('/b'))
  await untilFailing(agent, 'aaa', /runs aaa, but has bbb on disk; the files wait for a reload/)
  await agent.api('/v1/agent/reload', { method: 'PUT' })
  await untilFailing(agent, 'bbb', /1 of 1 agents run bbb.*has not run yet.*all are healthy/s)
  code = 200
  for (const response of held) response.end()
  t.match(await status(agent, 'bbb'), { code: 0 })
  for (const flag of ['-revision=', '-revision= ', '-node=', '-wait=2', `-node=${'*'.repeat(257)}`])
    t.equal((await commandLine(['status', flag], { port: agent.http })).code, 1, flag.slice(0, 20))
})

t.test('a revision is blamed for the scripts, tags, external nodes and watches that it breaks', async t => {
  const directory = temporaryDirectory(t)
  const script = (name: string) => path.join(directory, name)
  const exitWith = (name: string, code: number) => {
    fs.writeFileSync(script(name), `process.exit(${code})`)
  }
  const args = (name: string) => [process.execPath, script(name)]
  const check = (name: string) => ({ args: args(name), interval: '24h' })
  for (const name of ['check', 'tag', 'external']) exitWith(name, 0)
  const main = {
    enable_local_script_checks: true,
    service: {
      name: 'web',
      check: { ...check('check'), failures_before_critical: 99 },
      tags_from_checks: { primary: check('tag') },
    },
    nodes: [{ name: 'rds', address: '127.0.0.1', service: { name: 'db', check: check('external') } }],
  }
  let agent = await startAgent(t, { conf: { 'main.json': main, 'REVISION': 'aaa' } })
  t.match(await status(agent, 'aaa'), { code: 0 })
  for (const name of ['check', 'external', 'handler']) exitWith(name, 2)
  // A warning is enough to remove a tag.
  exitWith('tag', 1)
  deploy(agent, 'bbb', { 'watch.json': { watches: [{ type: 'nodes', args: args('handler') }] } })
  const failures = [
    'check "service:web" failed',
    'the tag "primary" of service "web" has stopped passing',
    'rds: check "service:db" failed',
    'the watch at \\S+watch.json:\\d+ failed',
    'warning: the handler of the watch',
  ]
  const all = new RegExp(failures.map(text => `(?=.*${text})`).join(''), 's')
  await untilFailing(agent, 'bbb', all)
  await agent.stop()
  agent = await agent.restart()
  await untilFailing(agent, 'bbb', all)
  for (const name of ['check', 'tag', 'external', 'handler']) exitWith(name, 0)
  deploy(agent, 'ccc')
  t.match(await status(agent, 'ccc'), { code: 0 })
})

t.test('a revision is not blamed for a dead service that returns, but for a failure during its copy', async t => {
  const directory = temporaryDirectory(t, { dead: '', web: '' })
  const service = (name: string) => ({ name, check: { args: ['ls', path.join(directory, name)], interval: '1s' } })
  const main = {
    enable_local_script_checks: true,
    reject_api_overrides: false,
    services: [service('dead'), service('web')],
  }
  let agent = await startAgent(t, { conf: { 'main.json': main, 'REVISION': 'aaa' } })
  const gate = (revision: string, ...flags: string[]) =>
    commandLine(['status', `-revision=${revision}`, '-ignore-earlier-failures', ...flags], { port: agent.http })
  const stop = async (name: string) => {
    fs.rmSync(path.join(directory, name))
    await until(
      `${name} is critical`,
      async () => (await agent.api(`/v1/agent/health/service/id/${name}`)).status === 503,
    )
  }
  t.match(await status(agent, 'aaa'), { code: 0 })
  await stop('dead')
  await agent.api('/v1/agent/service/deregister/dead', { method: 'PUT' })
  deploy(agent, 'bbb')
  await untilFailing(agent, 'bbb', /service "dead" is overridden/)
  await agent.api('/v1/agent/reload', { method: 'PUT' })
  t.match(await gate('bbb', '-wait=2m'), { code: 0, out: /check "service:dead" was already failing/ })

  deploy(agent, '')
  await untilFailing(agent, 'bbb', /REVISION is missing, empty or invalid/)
  t.match(await commandLine(['status'], { port: agent.http }), { out: /Unverified .*\n.*n1 +a copy has not ended/ })
  await stop('web')
  await agent.stop()
  deploy(agent, 'ccc', { 'main.json': main })
  agent = await agent.restart()
  await until('the gate blames web', async () => (await gate('ccc')).out.includes('"service:web" failed in its latest'))
})

t.test('a first deployment is blamed from its empty REVISION on, although the agent has not loaded it', async t => {
  const names = ['earlier', 'broken', 'tag', 'external']
  // The failing run itself creates the empty file, through a link, so that no poll of the gate sees the file first.
  const script = 'test -e "$0" || { : >> "$0.link"; exit 2; }'
  for (const victim of names.slice(1)) {
    const directory = temporaryDirectory(t, Object.fromEntries(names.map(name => [name, ''])))
    const check = (name: string) => ({ args: ['sh', '-c', script, path.join(directory, name)], interval: '1s' })
    const main = {
      enable_local_script_checks: true,
      auto_reload_config: false,
      services: [
        { name: 'earlier', check: check('earlier') },
        { name: 'broken', check: check('broken'), tags_from_checks: { tag: check('tag') } },
      ],
      nodes: [{ name: 'rds', address: '127.0.0.1', service: { name: 'external', check: check('external') } }],
    }
    const agent = await startAgent(t, { conf: { 'main.json': main } })
    const stop = async (name: string) => {
      fs.rmSync(path.join(directory, name))
      const route = name === 'tag' ? 'broken?tag=tag' : `${name}?passing`
      await until(
        `${name} fails`,
        async () => (await (await agent.api(`/v1/health/service/${route}`)).text()).trim() === '[]',
      )
    }
    t.match(await commandLine(['status', '-wait=2m'], { port: agent.http }), { code: 0 })
    await stop('earlier')
    fs.symlinkSync(path.join(agent.conf, 'REVISION'), path.join(directory, `${victim}.link`))
    await stop(victim)
    deploy(agent, 'aaa')
    await agent.api('/v1/agent/reload', { method: 'PUT' })
    const finding = victim === 'tag' ? 'has stopped passing' : `"service:${victim}" failed in its latest`
    await untilFailing(agent, 'aaa', new RegExp(`${finding}.*"service:earlier" was already failing`, 's'))
    await agent.stop()
  }
})

t.test('a server that ignores the parameters does not pass a deployment', async t => {
  const server = http.createServer((_, response) => {
    response.writeHead(200, { 'X-Consul-Default-Acl-Policy': 'allow' }).end('{"State": "ok"}')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => {
    server.close().closeAllConnections()
  })
  const result = await commandLine(['status', '-revision=aaa', '-wait=2m'], server.address() as AddressInfo)
  t.match(result, { code: 1, err: /cannot show the status of the fleet/ })
})
