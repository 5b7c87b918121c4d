// @requires npm
import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { withoutNodeOptions, startAgent, writeConf, type AgentProcess } from '../support/agent-process.js'
import { run } from '../support/run.js'
import { fencedBlocks } from '../support/shell-document.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { startWebServer } from '../support/web-server.js'

const [setup = '', ...examples] = fencedBlocks(fs.readFileSync('client/README.md', 'utf8'), 'ts').map(
  ({ text }) => text,
)

/** Runs a program, and throws unless it exits with 0. */
async function succeed(directory: string, command: string, ...args: string[]): Promise<void> {
  const { code, out, err } = await run(...withoutNodeOptions(command, args), { cwd: directory, timeout: 300_000 })
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}: ${out}${err}`)
}

/** A project that has the package as npm would install it, and the examples, compiled with its types. */
async function install(t: Test, agent: AgentProcess): Promise<string> {
  const directory = temporaryDirectory(t)
  await succeed('client', 'npm', 'pack', '--silent', `--pack-destination=${directory}`)
  const [archive = ''] = fs.readdirSync(directory)
  const installed = path.join(directory, 'node_modules/muster-sd-client')
  fs.mkdirSync(installed, { recursive: true })
  await succeed(directory, 'tar', '-xzf', archive, '-C', installed, '--strip-components=1')
  t.strictSame(fs.readdirSync(installed).sort(), ['LICENSE', 'README.md', 'dist', 'package.json'])
  fs.writeFileSync(path.join(directory, 'package.json'), '{"type":"module"}')
  for (const [i, example] of examples.entries())
    fs.writeFileSync(
      path.join(directory, `${i}.ts`),
      `${setup}\n${example}`.replace('http://127.0.0.1:8500', `http://127.0.0.1:${agent.http}`),
    )
  const types = ['--types', 'node', '--typeRoots', path.resolve('node_modules/@types')]
  const options = ['--strict', '--target', 'es2023', '--module', 'nodenext', ...types]
  const compiler = path.resolve('node_modules/typescript-7/bin/tsc')
  await succeed(directory, process.execPath, compiler, ...options, ...examples.map((_, i) => `${i}.ts`))
  return directory
}

/** Starts an example, which is killed at teardown. */
function start(t: Test, directory: string, example: number): { out: () => string; ended: Promise<number | null> } {
  const child = spawn(...withoutNodeOptions(process.execPath, [`${example}.js`]), { cwd: directory })
  let out = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      out += chunk.toString()
    })
  t.teardown(() => child.kill('SIGKILL'))
  return {
    out: () => out,
    ended: new Promise(resolve => {
      child.once('close', resolve)
    }),
  }
}

t.test("the examples in the client library's README compile and run against a real agent", async t => {
  t.equal(examples.length, 4)
  const web = await startWebServer(t)
  const service = { id: 'web1', name: 'web', port: web.port }
  const agent = await startAgent(t, { conf: { 'web.json': { service } } })
  const directory = await install(t, agent)

  await t.test("the README's service watch example survives a crash and restart of its agent", async t => {
    const { out } = start(t, directory, 0)
    await until('the instance is shown', () => out().includes(`[ '127.0.0.1:${web.port}' ]`))
    await agent.stop('SIGKILL')
    await until('the disconnect is reported', () => out().includes('using the last known instances: GET '))
    await agent.restart()
    await until('the reconnect is reported', () => out().includes('reconnected to the agent'))
    writeConf(path.join(agent.conf, 'more.json'), { service: { id: 'web2', name: 'web', port: 8081 } })
    await until('the change is shown', () => out().includes('127.0.0.1:8081'))
    t.notMatch(out(), '[]', 'the instance list is never empty')
    fs.rmSync(path.join(agent.conf, 'more.json'))
    await until(
      'web2 is removed',
      async () => !(await (await agent.api('/v1/health/service/web')).text()).includes('web2'),
    )
  })

  await t.test("the README's HTTP request example reaches a service instance", async t => {
    const { out, ended } = start(t, directory, 1)
    t.equal(await ended, 0, out())
    t.equal(out(), 'ok\n')
  })

  await t.test("the README's KV example increments its counter on each run", async t => {
    for (const done of [1, 2]) {
      const { out, ended } = start(t, directory, 2)
      t.equal(await ended, 0, out())
      t.equal(out(), `${done} done\n`)
    }
  })

  await t.test("the README's lock example exits when its lock is lost", async t => {
    const { out, ended } = start(t, directory, 3)
    await until('the lock is held', () => out().includes('working'))
    const [entry] = (await (await agent.api('/v1/kv/jobs/nightly')).json()) as [{ Session: string; Value: string }]
    t.equal(Buffer.from(entry.Value, 'base64').toString(), 'worker 1')
    await agent.api(`/v1/session/destroy/${entry.Session}`, { method: 'PUT' })
    t.equal(await ended, 1)
    t.match(out(), /the lock on jobs\/nightly is lost/)
  })
})
