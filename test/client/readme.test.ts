// @requires npm pg_virtualenv
import { spawn, type ChildProcess } from 'node:child_process'
import fs from 'node:fs'
import http from 'node:http'
import path from 'node:path'
import t, { type Test } from 'tap'
import { WebSocketServer } from 'ws'
import { withoutNodeOptions, startAgent, writeConf, type AgentProcess } from '../support/agent-process.js'
import { listening } from '../support/listening.js'
import { run } from '../support/run.js'
import { fencedBlocks } from '../support/shell-document.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { startWebServer } from '../support/web-server.js'

const readme = fs.readFileSync('client/README.md', 'utf8')
const [setup = '', ...examples] = fencedBlocks(readme, 'ts').map(({ text }) => text)
const names = [
  'fetch',
  'undici',
  'pg',
  'agent',
  'heartbeat',
  'startAgent',
  'register',
  'watch',
  'pick',
  'cas',
  'prefix',
  'lock',
]

const commonJs = `import { Client, type KeyValueEntry } from 'muster-sd-client'
export { startAgent } from 'muster-sd-client/testing'
export const custom: typeof fetch = new Client().fetch
export const copy = (entry: KeyValueEntry) => new Client().kv.put('copy', entry.value)`

/** Runs a program, and throws unless it exits with 0. */
async function succeed(directory: string, command: string, ...args: string[]): Promise<void> {
  const { code, out, err } = await run(...withoutNodeOptions(command, args), { cwd: directory, timeout: 300_000 })
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}: ${out}${err}`)
}

/** A project that has the package from the README's install command, and the examples, checked with its types. */
async function install(t: Test): Promise<string> {
  const directory = path.join(temporaryDirectory(t), 'app')
  fs.mkdirSync(directory)
  fs.symlinkSync(process.cwd(), path.join(directory, '../muster'))
  fs.writeFileSync(path.join(directory, 'package.json'), '{"type":"module"}')
  // So that npm needs no registry.
  fs.cpSync('node_modules/undici', path.join(directory, 'node_modules/undici'), { recursive: true })
  const [command = 'false'] = /^npm install .*/m.exec(readme) ?? []
  await succeed(directory, 'sh', '-c', `${command} --offline --no-audit`)
  const installed = path.join(directory, 'node_modules/muster-sd-client')
  t.strictSame(fs.readdirSync(installed).sort(), ['LICENSE', 'README.md', 'dist', 'package.json'])
  for (const name of ['@types', 'axios', 'pg', 'ws'])
    fs.symlinkSync(path.resolve('node_modules', name), path.join(directory, 'node_modules', name))
  for (const [i, example] of examples.entries())
    for (const extension of ['ts', 'js'])
      fs.writeFileSync(path.join(directory, `${names[i]}.${extension}`), `${setup}\n${example}`)
  fs.writeFileSync(path.join(directory, 'common.cts'), commonJs)
  const types = ['--types', 'node', '--typeRoots', path.resolve('node_modules/@types')]
  const options = ['--noEmit', '--strict', '--target', 'es2023', '--module', 'node16', ...types, 'common.cts']
  const compiler = path.resolve('node_modules/typescript-7/bin/tsc')
  await succeed(directory, process.execPath, compiler, ...options, ...names.map(name => `${name}.ts`))
  return directory
}

/** Starts an example, which is killed at teardown. */
function start(
  t: Test,
  directory: string,
  example: string,
  agent: AgentProcess,
): { child: ChildProcess; out: () => string; ended: Promise<number | null> } {
  const env = {
    CONSUL_HTTP_ADDR: `127.0.0.1:${agent.http}`,
    PORT: '0',
    PATH: `${path.resolve('bin')}:${process.env.PATH}`,
  }
  const child = spawn(...withoutNodeOptions(process.execPath, [`${example}.js`]), { cwd: directory, env })
  let out = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      out += chunk.toString()
    })
  t.teardown(() => child.kill('SIGKILL'))
  return {
    child,
    out: () => out,
    ended: new Promise(resolve => {
      child.once('close', resolve)
    }),
  }
}

t.test("the examples in the client library's README compile and run against a real agent", async t => {
  t.equal(examples.length, names.length)
  const web = await startWebServer(t)
  const service = { id: 'web1', name: 'web', port: web.port }
  let agent = await startAgent(t, { conf: { 'web.json': { service } } })
  const directory = await install(t)

  await t.test("the README's registration example waits for its agent, and deregisters on SIGTERM", async t => {
    await agent.stop()
    const { child, out, ended } = start(t, directory, 'register', agent)
    await until('the wait is reported', () => /api is waiting for the agent: .*ECONNREFUSED/.test(out()))
    agent = await agent.restart()
    await until('the service is registered', () => out().includes('registered\n'))
    t.equal((await agent.api('/v1/agent/service/api')).status, 200)
    child.kill('SIGTERM')
    t.equal(await ended, 0, out())
    t.equal((await agent.api('/v1/agent/service/api')).status, 404)
  })

  await t.test('a registration ends when its worker is disconnected', async t => {
    const primary = `import cluster from 'node:cluster'
      cluster.setupPrimary({ exec: 'register.js' })
      cluster.fork(), cluster.fork()
      process.once('SIGTERM', () => cluster.disconnect())`
    fs.writeFileSync(path.join(directory, 'primary.js'), primary)
    const { child, out, ended } = start(t, directory, 'primary', agent)
    await until('both workers are registered', () => out().match(/registered/g)?.length === 2)
    child.kill('SIGTERM')
    await until('the service is gone', async () => (await agent.api('/v1/agent/service/api')).status === 404)
    t.equal(await ended, 0, out())
  })

  await t.test("the README's service watch example survives a crash and restart of its agent", async t => {
    const { out } = start(t, directory, 'watch', agent)
    await until('the instance is shown', () => out().includes(`[ '127.0.0.1:${web.port}' ]`))
    await agent.stop('SIGKILL')
    await until('the disconnect is reported', () => out().includes('using the last known instances: GET '))
    agent = await agent.restart()
    await until('the reconnect is reported', () => out().includes('the instances are current again'))
    writeConf(path.join(agent.conf, 'more.json'), { service: { id: 'web2', name: 'web', port: 8081 } })
    await until('the change is shown', () => out().includes('127.0.0.1:8081'))
    t.notMatch(out(), '[]', 'the instance list is never empty')
    fs.rmSync(path.join(agent.conf, 'more.json'))
    await until(
      'web2 is removed',
      async () => !(await (await agent.api('/v1/health/service/web')).text()).includes('web2'),
    )
  })

  await t.test("the README's examples call a service, pick an instance and start an agent", async t => {
    const outputs = { fetch: '200 ok\n', undici: '200 ok\n', pick: `127.0.0.1 ${web.port}\n`, startAgent: '[ 5432 ]\n' }
    for (const [example, output] of Object.entries(outputs)) {
      const { out, ended } = start(t, directory, example, agent)
      t.strictSame([await ended, out()], [0, output])
    }
  })

  await t.test("the README's examples connect with axios, ws and pg", async t => {
    const server = http.createServer()
    new WebSocketServer({ server }).on('connection', socket => {
      socket.send('hello')
    })
    writeConf(path.join(agent.conf, 'chat.json'), { service: { name: 'chat', port: await listening(t, server) } })
    await until('chat is registered', async () => (await agent.api('/v1/agent/service/chat')).ok)
    const { out, ended } = start(t, directory, 'agent', agent)
    t.strictSame([await ended, out()], [0, 'ok\nhello\n'])

    const register = `import { Client } from 'muster-sd-client'
      const registration = await new Client().register({ name: 'db', port: Number(process.env.PGPORT) })
      await import('./pg.js').finally(() => registration.deregister())`
    fs.writeFileSync(path.join(directory, 'with-db.js'), register)
    const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${agent.http}`, NODE_OPTIONS: '', TMPDIR: '/tmp' }
    const result = await run('pg_virtualenv', ['-t', process.execPath, 'with-db.js'], { cwd: directory, env })
    t.match(result, { code: 0, out: '[ { sum: 2 } ]' })
  })

  await t.test("the README's heartbeat example passes its check until SIGTERM", async t => {
    writeConf(path.join(agent.conf, 'api.json5'), fencedBlocks(readme, 'json5')[0]?.text)
    const { child, out, ended } = start(t, directory, 'heartbeat', agent)
    const check = async () => (await agent.api('/v1/health/checks/api')).text()
    await until('the check passes', async () => (await check()).includes('"passing"'))
    child.kill('SIGTERM')
    t.equal(await ended, 0, out())
    t.match(await check(), 'the heartbeat was stopped')
  })

  await t.test('a heartbeat ends without a report when its worker is disconnected', async t => {
    const program = `import cluster from 'node:cluster'
      import { Client } from 'muster-sd-client'
      if (cluster.isPrimary) cluster.fork(), process.once('SIGTERM', () => cluster.disconnect())
      else new Client().heartbeat('api-alive', { interval: '50ms' })`
    fs.writeFileSync(path.join(directory, 'worker.js'), program)
    const { child, out, ended } = start(t, directory, 'worker', agent)
    const check = async () => (await agent.api('/v1/health/checks/api')).text()
    await until('the check passes', async () => (await check()).includes('"passing"'))
    child.kill('SIGTERM')
    t.equal(await ended, 0, out())
    t.notMatch(await check(), 'the heartbeat was stopped')
  })

  await t.test('require returns the same classes as import, or CommonJS for a loader such as Jest', async t => {
    const load = "require('muster-sd-client/testing'); const { AgentError } = require('muster-sd-client')"
    const compare = `${load}; import('muster-sd-client').then(all => assert.equal(all.AgentError, AgentError))`
    await t.resolves(succeed(directory, process.execPath, '-e', compare))
    await t.resolves(succeed(directory, process.execPath, '--no-experimental-require-module', '-e', load))
  })

  await t.test("the README's KV example increments its counter on each run", async t => {
    for (const done of [1, 2]) {
      const { out, ended } = start(t, directory, 'cas', agent)
      t.equal(await ended, 0, out())
      t.equal(out(), `${done} done\n`)
    }
  })

  await t.test("the README's prefix example lists, watches and deletes its key", async t => {
    const { out, ended } = start(t, directory, 'prefix', agent)
    t.equal(await ended, 0, out())
    t.equal(out(), "[ 'app/color' ]\n[ 'app/color=blue' ]\n[]\n")
  })

  await t.test("the README's lock example exits when its lock is lost", async t => {
    const { out, ended } = start(t, directory, 'lock', agent)
    await until('the lock is held', () => out().includes('working'))
    const [entry] = (await (await agent.api('/v1/kv/jobs/nightly')).json()) as [{ Session: string; Value: string }]
    t.equal(Buffer.from(entry.Value, 'base64').toString(), 'worker 1')
    await agent.api(`/v1/session/destroy/${entry.Session}`, { method: 'PUT' })
    t.equal(await ended, 1)
    t.match(out(), /the lock on jobs\/nightly is lost/)
  })
})
