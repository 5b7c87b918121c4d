/* What must work on every platform. */
import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import type { Test } from 'tap'
import { errorCode } from '../../../src/lib/errors.js'
import { until } from '../../support/until.js'
import { startWebServer } from '../../support/web-server.js'
import { Machine, type System } from './machine.js'

const commandLine = (words: readonly string[]): string => words.map(word => `"${word}"`).join(' ')

const put = (body: string): RequestInit => ({ method: 'PUT', body })

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

/** A service that runs on every machine of the platform. */
const runningServices = { Windows: 'EventLog', macOS: 'com.apple.logd' } as const

async function growStore(t: Test, system: System): Promise<void> {
  const machine = new Machine(t, system)
  const keys = Array.from({ length: 600 }, (_, i) => `/v1/kv/large/${i}`)
  const valueOf = (key: string): string => key.padEnd(500 * 1024, '.')
  let agent = await machine.startAgent()
  const rejected: string[] = []
  for (const key of keys) {
    const result = await (await agent.api(key, put(valueOf(key)))).text()
    if (result.trim() !== 'true') rejected.push(result)
  }
  t.strictSame(rejected, [])
  agent.child.kill('SIGKILL')
  await agent.exited
  agent = await machine.startAgent()
  const damaged: string[] = []
  for (const key of keys) if ((await (await agent.api(`${key}?raw`)).text()) !== valueOf(key)) damaged.push(key)
  t.strictSame(damaged, [])
  t.match(await agent.cli('kv', 'put', 'color', 'green'), { code: 0 })
}

export async function smokeTests(t: Test, system: System): Promise<void> {
  const isWindows = system.name === 'Windows'
  // Wine's taskkill cannot end a tree, and its icacls does nothing.
  const hasSystemTools = system.emulator === undefined

  await t.test('a single server serves a dropped file, and retains its data across a kill and a stop', async t => {
    const machine = new Machine(t, system)
    let agent = await machine.startAgent()
    machine.write('conf/web3.json', '{\r\n"service": { "name": "web", "port": 8080 }\r\n}\r\n')
    t.strictSame(await until('web is in DNS', () => agent.ports('web')), [8080])
    t.match(await agent.cli('catalog', 'services'), { code: 0, out: /^web$/m })
    t.match(await agent.cli('validate', machine.path('conf')), { code: 0, out: /is valid/ })
    t.match(await agent.cli('reload'), { code: 0 })

    machine.write('conf/web3.json', '{ "service": { "name": "web", "prot": 9090 } }')
    t.match(await agent.cli('validate', 'conf'), { code: 1, out: /conf[\\/]web3\.json:1:\d+.*"prot"/ })
    t.match(await agent.cli('reload'), { code: 1, out: /"prot"/ })
    t.strictSame(await agent.ports('web'), [8080], 'the last good content stays')
    machine.write('conf/web3.json', { service: { name: 'web', port: 9090 } })
    await until('the port has changed', async () => (await agent.ports('web'))[0] === 9090)
    machine.write('conf/db.json', { service: { name: 'db', port: 5432 } })
    await until('db is in DNS', () => agent.ports('db'))
    fs.rmSync(machine.localPath('conf/db.json'))
    await until('db is gone', async () => !(await (await agent.api('/v1/catalog/services')).text()).includes('"db"'))

    t.match(await machine.run(machine.agentArgs()), { code: 1, out: /is in use by/ }, 'the store is locked')
    await agent.api('/v1/kv/color', put('green'))
    await agent.api('/v1/agent/service/register', put('{"Name":"api","Port":81}'))
    agent.child.kill('SIGKILL')
    await agent.exited
    agent = await machine.startAgent()
    t.equal(await (await agent.api('/v1/kv/color?raw')).text(), 'green')
    t.strictSame(await agent.ports('api'), [81])
    t.match(await agent.cli('snapshot', 'save', machine.path('a backup.snap')), { code: 0 })
    t.match(await agent.cli('stop'), { code: 0, out: 'The agent has stopped' })
    t.equal(await agent.exited, 0)
  })

  await t.test('an instance is in DNS for as long as its HTTP check passes', async t => {
    const web = await startWebServer(t)
    const machine = new Machine(t, system)
    const check = { http: `http://127.0.0.1:${web.port}/`, interval: '1s' }
    machine.write('conf/web3.json', { service: { name: 'web', port: web.port, check } })
    const agent = await machine.startAgent()
    t.strictSame(await until('web is in DNS', () => agent.ports('web')), [web.port])
    web.status = 503
    t.equal(await agent.status('service:web', /503/), 'critical')
    const isNotFound = (error: unknown): boolean => errorCode(error) === 'ENOTFOUND'
    await until('web has left DNS', () => agent.ports('web').then(() => false, isNotFound))
    web.status = 200
    t.strictSame(await until('web is back in DNS', () => agent.ports('web')), [web.port])
  })

  await t.test('checks, watches and templates run programs and shell commands', async t => {
    const machine = new Machine(t, system)
    const echo = machine.script('echo', 'console.log(process.argv.slice(2).join("|")); process.exitCode = 1')
    const hang = machine.script(
      'hang',
      `const child = require('child_process').spawn(process.execPath, ['-e', 'setTimeout(() => {}, 60_000)'])
       console.log('child', child.pid)`,
    )
    const copy = machine.script('copy', 'require("fs").copyFileSync(process.argv[2], process.argv[3])')
    const accept = machine.script('accept', 'require("fs").accessSync(process.argv[2])')
    const record = machine.script('record', 'process.stdin.pipe(require("fs").createWriteStream(process.argv[2]))')
    const checks = {
      program: { args: [...echo, 'a b', 'say "hi" & 100%'] },
      shell: { script: `${commandLine([...echo, 'c d'])} || exit 0` },
      missing: { args: [machine.path('no such program')] },
      ...(hasSystemTools && { hanging: { script: `${commandLine(hang)} && echo done`, timeout: '3s' } }),
      ...(isWindows && { lost: { args: ['no-such-file.cmd'] } }),
      ...(isWindows && { batch: { args: [machine.write('a check.cmd', '@echo got %1\r\n@exit /b 2\r\n'), 'e & f'] } }),
      ...(isWindows && { completed: { args: [machine.path('a check'), 'g'] } }),
      ...(system.name !== 'Linux' && { service: { os_service: runningServices[system.name] } }),
      unknown: { os_service: 'no-such-service' },
    }
    machine.write('conf/all.json', {
      enable_local_script_checks: true,
      checks: Object.entries(checks).map(([id, check]) => ({ id, name: id, interval: '2s', ...check })),
      watches: [{ type: 'key', key: 'color', handler: commandLine([...record, machine.path('watched.json')]) }],
      template: {
        contents: '{{ key "color" }}',
        destination: machine.path('out put/color.txt'),
        perms: '0400',
        check: commandLine(accept),
        command: commandLine([...copy, machine.path('out put/color.txt'), machine.path('copy.txt')]),
      },
    })
    const agent = await machine.startAgent()
    for (const color of ['green', 'blue']) {
      await agent.api('/v1/kv/color', put(color))
      await until(`the command has seen ${color}`, () => machine.read('copy.txt') === color)
      await until(`the watch has seen ${color}`, () => machine.read('watched.json').includes(btoa(color)))
      fs.rmSync(machine.localPath('copy.txt'))
    }
    t.equal(await agent.status('program', /^a b\|say "hi" & 100%\s*$/), 'warning')
    t.equal(await agent.status('shell', /^c d\s*$/), 'passing')
    t.equal(await agent.status('missing', /no such file/), 'critical')
    t.equal(await agent.status('unknown', /no-such-service/), 'critical')
    if ('lost' in checks) t.equal(await agent.status('lost', /not found/), 'critical')
    if ('batch' in checks) t.equal(await agent.status('batch', /^got "e & f"/), 'critical')
    if ('completed' in checks) t.equal(await agent.status('completed', /^got g/), 'critical')
    if ('service' in checks) t.equal(await agent.status('service', / is running$/), 'passing')
    if ('hanging' in checks) {
      t.equal(await agent.status('hanging', /^Timed out[^]*child \d+/), 'critical')
      const [, pid] = /child (\d+)/.exec(await (await agent.api('/v1/agent/checks')).text()) ?? []
      await until('the descendants of the check have ended', () => !isRunning(Number(pid)), 30_000)
    }
    t.match(await agent.cli('lock', 'job', commandLine([...echo, 'locked'])), { out: /^locked$/m })
    t.match(await agent.cli('stop', '-restart'), { code: 0 })
    t.equal(await agent.exited, 1, 'so that a service manager starts it again')
  })

  await t.test('muster template restarts its child, and reloads and stops on command', async t => {
    const machine = new Machine(t, system)
    const agent = await machine.startAgent()
    await agent.api('/v1/kv/color', put('green'))
    const app = machine.script(
      'app',
      `const fs = require('fs')
       fs.appendFileSync('starts.txt', fs.readFileSync('app.conf') + ' ')
       setTimeout(() => {}, 120_000)`,
    )
    const configure = (contents: string): string =>
      machine.write('template.json', { template: { contents, destination: 'app.conf' }, exec: { command: app } })
    const flags = ['-consul-addr', agent.address, '-config', configure('{{ key "color" }}'), '-pid-file', 'pid']
    // With an empty reload signal, SIGHUP would go to the child.
    const template = machine.start(['template', '-reload-signal=', ...flags])
    await until('the child has started', () => machine.read('starts.txt') === 'green ')
    await agent.api('/v1/kv/color', put('blue'))
    await until('the child has restarted', () => machine.read('starts.txt') === 'green blue ')
    configure('{{ key "color" | toUpper }}')
    t.match(await machine.run(['template', 'reload', '-pid-file', 'pid']), { code: 0 })
    await until('the new template is in use', () => machine.read('starts.txt') === 'green blue BLUE ')
    const pid = machine.read('pid')
    t.match(await machine.run(['template', 'stop', '-pid-file', 'pid']), { code: 0 })
    t.equal(await template.exited, 0)
    t.match(await machine.run(['template', 'stop', '-pid-file', 'pid']), { code: 1, out: /pid does not exist/ })
    machine.write('pid', pid)
    t.match(await machine.run(['template', 'stop', '-pid-file', 'pid']), { code: 1, out: /cannot stop process/ })
  })

  await t.test('a token is read from a secret file only if other users cannot read it', async t => {
    const machine = new Machine(t, system)
    const management = randomUUID()
    const secret = randomUUID()
    const file = machine.write('worker.token', `${secret}\r\n`)
    const share = (isShared: boolean): void => {
      if (!isWindows) fs.chmodSync(file, isShared ? 0o644 : 0o600)
      else execFileSync('icacls', [file, ...(isShared ? ['/grant', '*S-1-5-32-545:R'] : ['/remove', '*S-1-5-32-545'])])
    }
    if (hasSystemTools) share(true)
    machine.write('conf/acl.json', {
      acl: {
        enabled: true,
        default_policy: 'deny',
        tokens: { initial_management: management },
        declared: { tokens: [{ name: 'worker', secret_file: file }] },
      },
    })
    const agent = await machine.startAgent([], management)
    const hasToken = async (): Promise<boolean> => (await (await agent.api('/v1/acl/tokens')).text()).includes(secret)
    if (hasSystemTools) {
      await until('the file is rejected', () => agent.output().includes('accessible to users other than its owner'))
      t.notOk(await hasToken())
      share(false)
      await agent.cli('reload')
    }
    t.ok(await until('the token exists', hasToken))
    t.match(await machine.run(['stop', '-http-addr', agent.address]), { code: 1, out: /Permission denied/ })
    if (!isWindows || !hasSystemTools) return
    const permissions = execFileSync('icacls', [machine.path('data/node-id')], { encoding: 'utf8' })
    t.equal(permissions.match(/\(F\)/g)?.length, 3, `only three accounts can access the data: ${permissions}`)
  })

  if (system.name === 'Linux') return
  // Wine cannot map the store as Windows does.
  if (system.emulator === undefined)
    await t.test('the store grows past its first map of 256 MiB, and opens again', t => growStore(t, system))

  await t.test('a server of a cluster stops with a message, although its files are valid', async t => {
    const machine = new Machine(t, system)
    machine.write('conf/server.json', { server: true, bootstrap_expect: 3, data_dir: 'data' })
    const message = new RegExp(`server of a cluster is not supported on ${system.name}\\s+run the servers on Linux`)
    t.match(await machine.run(machine.agentArgs()), { code: 1, out: message })
    t.notOk(fs.existsSync(machine.localPath('data')))
    t.match(await machine.run(['validate', 'conf']), { code: 0 })
  })
}
