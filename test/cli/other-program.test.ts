import fs from 'node:fs'
import http from 'node:http'
import net from 'node:net'
import path from 'node:path'
import t from 'tap'
import { requestReadiness } from '../../src/cli/api/readiness.js'
import { commands } from '../../src/cli/commands.js'
import { clientOf } from '../support/api-client.js'
import { commandLine } from '../support/command-line.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { always, expectedMessage, listen, programs } from './other-programs.js'

const id = '10000000-0000-4000-8000-000000000001'
const snapshot = path.resolve('test/fixtures/formats/0.4.0-format-2/catalog.snap')

/** The arguments with which a command contacts the agent. Other commands need none. */
const argumentsOf = (address: string): readonly (readonly [command: RegExp, args: readonly string[]])[] => [
  [/^(explain|lookup|kv get|kv put|kv delete|join|remove|force-leave|rtt|snapshot save)$/, ['web']],
  [/^services register$/, ['-name=web']],
  [
    /^(services deregister|operator raft remove-peer|acl (token|policy|role|binding-rule) (read|update|clone|delete))$/,
    [`-id=${id}`],
  ],
  [/^(event|acl (policy create|auth-method (read|update|delete)|templated-policy \w+(?<!list)))$/, ['-name=web']],
  [/^acl (token|role) create$/, ['-policy-name=web']],
  [/^acl role create$/, ['-name=web']],
  [/^acl auth-method create$/, ['-name=web', '-type=jwt', '-config={}']],
  [/^acl binding-rule create$/, ['-method=ci', '-bind-name=web']],
  [/^acl set-agent-token$/, ['agent', id]],
  [/^acl translate-rules$/, [`-token-accessor=${id}`]],
  [/^acl explain$/, ['operator', 'read']],
  [/^login$/, ['-method=ci', '-bearer-token-file=keys/a', '-token-sink-file=sink']],
  [/^maint$/, ['-enable']],
  [/^kv import$/, ['[{"key":"a","flags":0,"value":""}]']],
  [/^kv sync$/, ['keys', 'app/']],
  [/^watch$/, ['-type=key', '-key=a']],
  [/^lock$/, ['a', 'true']],
  [/^exec$/, ['true']],
  [/^keyring$/, ['-install=key']],
  [/^join-token revoke$/, [id]],
  [/^snapshot restore$/, [snapshot]],
  [/^(import|mirror remove-copies)$/, [`-from=${address}`]],
]

t.test('every command that needs an agent fails with a message if another program has its port', async t => {
  const cwd = temporaryDirectory(t)
  fs.mkdirSync(path.join(cwd, 'keys'))
  fs.writeFileSync(path.join(cwd, 'keys/a'), 'a')
  const loaded = await Promise.all(commands.map(async ({ name, load }) => ({ name, ...(await load()).command })))
  const names = loaded
    // It requires a repository. test/cli/deploy/repository.test.ts covers it.
    .filter(({ name }) => name !== 'deploy')
    .filter(({ flags }) => flags.some(({ name }) => name === 'http-addr'))
    .map(({ name }) => name)
  for (const [what, create] of Object.entries(programs)) {
    const port = await listen(t, create())
    const message = expectedMessage(what)
    const wrong: string[] = []
    for (const name of names) {
      const args = argumentsOf(`127.0.0.1:${port}`).flatMap(([command, words]) => (command.test(name) ? words : []))
      const { code, out, err } = await commandLine([...name.split(' '), ...args], { port, cwd }).catch(
        (error: unknown) => ({ code: -1, out: '', err: String(error) }),
      )
      if (code !== 1 || !message.test(out + err)) wrong.push(`${name}: exit code ${code}: ${(out + err).slice(0, 100)}`)
    }
    t.strictSame(wrong, [], what)
  }
})

t.test('ready and doctor report what the other program responded', async t => {
  const port = await listen(t, always(200, '<html>shop</html>', { 'Content-Type': 'text/html' }))
  const found = `the program at 127.0.0.1:${port} is not a muster or Consul agent: it responded with status 200 (text/html)`
  t.strictSame(await commandLine(['ready'], { port }), { code: 1, out: '', err: `The agent is not ready: ${found}\n` })
  const { out } = await commandLine(['doctor'], { port })
  t.match(out, `bad      agent: ${found}\n         set the address of the agent with -http-addr`)
  t.notMatch(out, 'ready to accept')
})

t.test('a readiness request does not wait for ever for a program that never responds', async t => {
  const client = clientOf(await listen(t, net.createServer()))
  await t.rejects(requestReadiness(client, 'started', 10), { code: 'CLI_UNREACHABLE', message: /did not respond/ })
})

t.test('the CLI accepts a Consul agent whose responses lack the X-Consul headers, with or without servers', async t => {
  for (const [status, leader] of [
    [200, '"10.0.0.1:8300"'],
    [200, '""\n'],
    [500, 'No known Consul servers'],
  ] as const) {
    const server = http.createServer(({ url }, response) => {
      if (url === '/v1/status/leader') response.writeHead(status).end(leader)
      else response.writeHead(url === '/v1/agent/service/register' ? 200 : 404).end()
    })
    t.strictSame(
      await commandLine(['services', 'register', '-name=web'], { port: await listen(t, server) }),
      { code: 0, out: 'Registered service: web\n', err: '' },
      leader,
    )
  }
})

t.test('services list and kv sync work through a proxy that forwards only the paths that they require', async t => {
  const server = http.createServer(({ url = '' }, response) => {
    const [, isAgent, isKey] = /^\/v1\/(?:(agent\/(?:services|checks))|(kv\/))/.exec(url) ?? []
    if ((isAgent ?? isKey) === undefined) response.writeHead(404).end('<html>not found</html>')
    else response.writeHead(200, { 'X-Consul-Default-ACL-Policy': 'allow' }).end(isKey === undefined ? '{}' : '[]')
  })
  const port = await listen(t, server)
  const cwd = temporaryDirectory(t, { a: 'a' })
  t.equal((await commandLine(['services', 'list'], { port })).code, 0)
  t.match(await commandLine(['kv', 'sync', '-plan', '.', 'app/'], { port, cwd }), { code: 2, out: '+ app/a' })
})
