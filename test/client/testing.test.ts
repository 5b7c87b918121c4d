// @requires own-network
import { spawn } from 'node:child_process'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { startAgent, type StartAgentOptions } from '../../client/src/testing.js'
import { findMuster } from '../../client/src/testing/find-muster.js'
import { withoutNodeOptions } from '../support/agent-process.js'
import { builtProgram } from '../support/built-program.js'
import { isListening } from '../support/listening.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { startWebServer } from '../support/web-server.js'

const temporary = temporaryDirectory(t)
process.env.PATH = `${path.resolve('bin')}:${process.env.PATH}`
process.env.TMPDIR = temporary

const isUp = (address: string): Promise<boolean> => isListening('127.0.0.1', Number(address.split(':')[1]))

t.test('test agents serve their own files at once, take no fixed port, and leave nothing behind', async t => {
  const { port } = await startWebServer(t)
  const checked = (name: string, check: object) => ({ name, port, check: { interval: '1m', ...check } })
  const files = {
    'web.json': { services: [checked('web', { http: '/' }), checked('down', { tcp: '127.0.0.1:1' })] },
    'settings.hcl': 'log_json = true\nports { http = 8500 }',
  }
  const [first, second] = await Promise.all([startAgent({ files }), startAgent()])
  t.equal(await (await first.client.fetch('http://web/')).text(), 'ok')
  t.strictSame([await first.client.lookup('down'), await second.client.lookup('web')], [[], []])
  const resolver = new Resolver()
  resolver.setServers([first.dnsAddress])
  t.match(await resolver.resolveSrv('web.service.consul'), [{ port }])
  for (const fixed of [8300, 8301, 8302, 8500, 8600]) t.notOk(await isListening('127.0.0.1', fixed), `port ${fixed}`)
  await Promise.all([first.stop(), first.stop(), second[Symbol.asyncDispose]()])
  t.strictSame(
    [await isUp(first.httpAddress), await isUp(second.httpAddress), fs.readdirSync(temporary)],
    [false, false, []],
  )
})

t.test("a test agent loads the project's directory, stays on loopback, and lets files override settings", async t => {
  const root = temporaryDirectory(t, { conf: {}, bad: { 'web.json': '{ "servce": {} }' } })
  const service = { name: 'web', port: 80, check: { args: ['./bin/muster', 'version'], interval: '1m' } }
  const settings = { enable_local_script_checks: true, node_name: 'real', addresses: { http: '192.0.2.1' } }
  fs.writeFileSync(path.join(root, 'conf/web.json'), JSON.stringify({ service, ...settings }))
  const agent = await startAgent({ configDir: path.join(root, 'conf'), files: { 'a.json': { node_name: 'test' } } })
  t.match(await agent.client.lookup('web'), [{ node: 'test' }], 'a relative path starts at the current directory')
  await agent.stop()
  t.strictSame(fs.readdirSync(path.join(root, 'conf')), ['web.json'])
  await t.rejects(startAgent({ configDir: pathToFileURL(path.join(root, 'bad')) }), /bad\/web.json:1:3 error/)
  await t.rejects(startAgent({ configDir: 'missing' }), /missing/)
})

t.test('a test agent starts with ACLs, and warns about a file that it skips', async t => {
  const warned = once(process, 'warning')
  const acl = { enabled: true, default_policy: 'deny' }
  const agent = await startAgent({ files: { 'acl.json': { acl }, 'web.yaml': '' } })
  t.teardown(agent.stop)
  t.match(await warned, [{ message: /^conf\/web.yaml:1:1 warning skipped-file/ }])
  await t.rejects(agent.client.kv.put('a', 'b'), /403 Permission denied/)
})

t.test('invalid files and options are rejected', async t => {
  const cases: readonly (readonly [unknown, RegExp])[] = [
    [
      { files: { 'web.json5': '{ service: { name: "web", prot: 80 } }' } },
      /^conf\/web.json5:1:27 error unknown-key: "prot"/,
    ],
    [{ files: { 'agent.json': { pid_file: '/dev/null/pid' } } }, /^the agent has exited:\n[^]*\/dev\/null\/pid/],
    [{ files: { '../web.json': {} } }, /outside the config directory/],
    [{ files: { 'web.json': Promise.resolve('{}') } }, /must be a string, bytes or a plain object/],
    [{ files: ['web.json'] }, /maps file names to contents/],
    [{ 'web.json': {} }, /no option "web.json"/],
  ]
  for (const [options, message] of cases) await t.rejects(startAgent(options as StartAgentOptions), { message })
  t.strictSame(fs.readdirSync(temporary), [])
})

t.test("a test agent ends with the test's process, whether that exits or is killed", async t => {
  for (const mode of ['exit', 'wait']) {
    const child = spawn(...withoutNodeOptions(process.execPath, [builtProgram('test/client/test-agent-program'), mode]))
    t.teardown(() => child.kill('SIGKILL'))
    const exited = once(child, 'exit')
    const address = String(await once(child.stdout, 'data')).trim()
    if (mode === 'wait') child.kill('SIGKILL')
    t.strictSame(await exited, mode === 'wait' ? [null, 'SIGKILL'] : [0, null])
    await until('the directory is removed', () => fs.readdirSync(temporary).length === 0)
    t.notOk(await isUp(address))
  }
})

t.test("the project's muster is preferred to the one on the PATH", async t => {
  const root = temporaryDirectory(t, {
    project: { src: {}, node_modules: { 'muster-sd': { dist: { 'muster.js': '' } } } },
    other: { muster: {} },
  })
  const searchPath = `${path.join(root, 'other')}:${path.resolve('bin')}`
  t.strictSame(findMuster(path.join(root, 'project/src'), searchPath), [
    process.execPath,
    path.join(root, 'project/node_modules/muster-sd/dist/muster.js'),
  ])
  t.strictSame(findMuster(root, searchPath), [path.resolve('bin/muster')])
  t.throws(() => findMuster(root, ''), /cannot find muster in node_modules or on the PATH/)
})
