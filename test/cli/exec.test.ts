// @requires coreutils
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { startApiStub } from '../support/api-stub.js'
import { muster } from '../support/muster.js'
import { startCommand } from '../support/running-command.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'

interface Entry {
  readonly Key: string
  readonly Value: string
  readonly Session?: string
}

t.test("muster exec prints each node's output and exit code, and removes its own KV keys and session", async t => {
  const agent = await startAgent(t, { dev: true })
  const jobs = async (): Promise<Entry[]> => {
    const response = await agent.api('/v1/kv/_rexec/?recurse')
    return response.status === 404 ? [] : ((await response.json()) as Entry[])
  }
  const exec = startCommand(t, agent, 'exec', '-wait=2s', '-verbose', '-node=^n', 'uptime', '-p')
  const job = await until(
    'the job is written and its event is fired',
    async () => exec.out().includes('Fired') && (await jobs())[0],
  )
  t.strictSame(JSON.parse(Buffer.from(job.Value, 'base64').toString()), {
    Command: 'uptime -p',
    Args: [],
    Script: null,
    Wait: 2e9,
  })
  t.ok(job.Session)
  const report = (key: string, body: string): Promise<Response> =>
    agent.api(`/v1/kv/${job.Key.replace(/job$/, key)}`, { method: 'PUT', body })
  for (const node of ['n1', 'n2']) await report(`${node}/ack`, '')
  await report('n1/out/00000', 'up 5 minutes\nand more')
  await report('n1/out/00001', '')
  await report('n1/exit', '0')
  await report('n2/exit', '1')
  t.equal(await exec.exited, 2, 'the command failed on one node')
  const out = exec.out()
  for (const line of [
    '==> n1: acknowledged',
    '    n1: up 5 minutes\n    n1: and more\n',
    '==> n1: heartbeat received',
    '==> n1: finished with exit code 0',
    '==> n2: finished with exit code 1',
    '2 / 2 node(s) completed / acknowledged',
  ])
    t.match(out, line)
  t.match(out, /Completed in \d+\.\d\d seconds/)
  t.strictSame(await jobs(), [])
  t.strictSame(await (await agent.api('/v1/session/list')).json(), [])
})

t.test('muster exec exits with 2 if no node responds, and with 1 for invalid arguments', async t => {
  const agent = await startAgent(t, { dev: true })
  t.match(await muster(['exec', '-wait=200ms', 'true'], { agent }), {
    code: 2,
    out: '0 / 0 node(s) completed / acknowledged\n',
    err: /no node acknowledged.*disable_remote_exec/s,
  })
  t.match(await muster(['exec', '-wait=200ms', '-'], { agent, input: 'echo a script' }), { code: 2 })
  for (const [args, message] of [
    [[], 'Must specify a command'],
    [['-tag=x', 'true'], 'tag filter without service'],
    [['-node=(', 'true'], 'not a regular expression'],
    [['-wait=soon', 'true'], 'not a duration'],
    [['-'], 'is empty'],
  ] as const)
    t.match(await muster(['exec', ...args], { agent }), { code: 1, err: message }, message)
})

t.test('empty responses to blocking queries do not extend the -wait timeout of muster exec', async t => {
  const ID = 'adf4238a-882b-9ddc-4a9d-5b6758e4159e'
  const stub = await startApiStub(t, {
    'PUT /v1/session/create': { body: { ID } },
    [`PUT /v1/session/destroy/${ID}`]: { body: true },
    'PUT /v1/event/fire/_rexec': { body: { ID: 'e' } },
    [`PUT /v1/kv/a%20%3F%2F${ID}%2Fjob`]: { body: true },
    [`DELETE /v1/kv/a%20%3F%2F${ID}%2F`]: { body: true },
    // A blocking query returns an empty result when it times out.
    [`GET /v1/kv/a%20%3F%2F${ID}%2F`]: { status: 404, headers: { 'x-consul-index': '7' } },
  })
  t.matchStrict(
    await muster(['exec', '-wait=300ms', '-prefix=a ?', 'true'], {
      env: { MUSTER_HTTP_ADDR: `127.0.0.1:${stub.port}` },
    }),
    { code: 2, out: '0 / 0 node(s) completed / acknowledged\n' },
  )
  t.match(stub.requests.at(-1), `DELETE /v1/kv/a%20%3F%2F${ID}%2F?recurse=`)
})

t.test('muster exec runs no command if it is interrupted before it fires the remote-exec event', async t => {
  const agent = await startAgent(t, { dev: true, conf: { 'exec.json': { disable_remote_exec: false } } })
  const file = path.join(temporaryDirectory(t), 'ran')
  const exec = startCommand(t, agent, 'exec', '-verbose', '-wait-repl=60s', `touch ${file}`)
  await until(
    'the job is written',
    async () => exec.out().includes('Created') && (await agent.api('/v1/kv/_rexec/?recurse')).status === 200,
  )
  exec.child.kill('SIGINT')
  t.equal(await exec.exited, 1)
  t.notMatch(exec.out(), 'Fired')
  t.equal((await agent.api('/v1/kv/_rexec/?recurse')).status, 404)
  t.notOk(fs.existsSync(file))
})
