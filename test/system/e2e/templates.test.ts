import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'
import { startCommand } from '../../support/running-command.js'
import { until } from '../../support/until.js'

const uuid = (digit: number): string => `00000000-0000-4000-8000-00000000010${digit}`
const root = uuid(1)
const reader = uuid(2)
const operator = uuid(3)

const agent = await startAgent(t, {
  flags: ['-auto-reload-config=false'],
  conf: { 'acl.json': { acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: root } } } },
})
const file = (name: string): string => path.join(agent.directory, name)
const holds = (name: string, text: string) =>
  until(`${name} holds ${text}`, () => fs.readFileSync(file(name), 'utf8') === text, 30_000)
const as = (token: string, ...args: string[]) => muster(args, { agent, env: { CONSUL_HTTP_TOKEN: token } })

async function put(route: string, body: unknown): Promise<void> {
  const response = await agent.api(`/v1/${route}?token=${root}`, {
    method: 'PUT',
    body: typeof body === 'string' ? body : JSON.stringify(body),
  })
  if (!response.ok) throw new Error(await response.text())
}

const register = (name: string, id: string): Promise<void> =>
  put('catalog/register', { Node: 'far', Address: '192.0.2.1', Service: { Service: name, ID: id } })

for (const [secret, name, rules] of [
  [
    reader,
    'reader',
    'key "db" { policy = "read" } service_prefix "web" { policy = "read" } node_prefix "" { policy = "read" }',
  ],
  [operator, 'operator', 'agent_prefix "" { policy = "write" }'],
] as const) {
  await put('acl/policy', { Name: name, Rules: rules })
  await put('acl/token', { SecretID: secret, Policies: [{ Name: name }] })
}
await put('kv/db', 'hunter2')
await register('web', 'w1')
await register('private', 'p1')

t.test("muster plan and template status show a template's data only to tokens that may read it", async t => {
  fs.writeFileSync(file('db.ctmpl'), '{{key "db"}}\n')
  writeConf(
    path.join(agent.conf, 'templates.hcl'),
    `template {
      source = "db.ctmpl"
      destination = "db"
      perms = 0600
      token = "${reader}"
      command = "cat db; false"
    }
    template { contents = "{{key \\"later\\"}}{{key (key \\"db\\")}}" destination = "waits" token = "${root}" }
    template { contents = "{{range service \\"web\\"}}{{.ID}}{{end}}" destination = "anonymous" }
    template { contents = "{{range service \\"private\\"}}{{.ID}}{{end}}" destination = "hidden" token = "${reader}" }`,
  )
  const plan = await as(root, 'plan')
  t.match(
    plan.out,
    /^\+ template \S+\/db +\S+templates.hcl:1$[^]*@@ -0,0 \+1,1 @@\n\+hunter2\n[^]*would wait for key "later", key "hunter2"/m,
  )
  t.match((await as(operator, 'plan')).out, /^(?![^]*hunter2)[^]*The file would change/)
  t.notOk(fs.existsSync(file('db')))
  t.match((await as(operator, 'reload')).out, /4 added/)
  await holds('db', 'hunter2\n')
  t.equal(fs.statSync(file('db')).mode & 0o777, 0o600)
  const status = await until('all templates have settled', async () => {
    const outcome = await as(root, 'template', 'status')
    return !outcome.out.includes('loading') && outcome.out.includes('exited with 1') && outcome
  })
  t.equal(status.code, 2)
  t.match(
    status.out,
    /failed, command pending[^]*Last command: .* exited with 1\n +hunter2\n[^]*Waiting for: +key "later"\n +key "hunter2"/,
  )
  t.equal(status.out.match(/ACLs hide the whole result/g)?.length, 2)
  t.strictSame(
    ['anonymous', 'hidden', 'waits'].filter(name => fs.existsSync(file(name))),
    [],
  )
  t.match(
    (await as(operator, 'template', 'status')).out,
    /^(?![^]*hunter2)[^]*details are omitted[^]*key "later"\n +key with a computed name/,
  )
  t.match((await as(reader, 'template', 'status')).err, /403/)
  t.notMatch(agent.output(), /hunter2/)
  const metrics = await (await agent.api(`/v1/agent/metrics?format=prometheus&token=${root}`)).text()
  for (const line of [`failing{destination="${file('db')}"} 1`, `waiting{destination="${file('waits')}"} 1`])
    t.match(metrics, `consul_template_${line}`)

  fs.writeFileSync(file('db.ctmpl'), '{{key "db"}}\n{{nod}}')
  t.match((await as(root, 'plan')).err, /db.ctmpl:2:3 error bad-template: unknown function "nod"/)
  fs.writeFileSync(file('db.ctmpl'), '{{key "db"}}\nmore\n')
  t.match((await as(root, 'plan')).out, /^~ template \S+\/db [^]* hunter2\n\+more\n/)
  await as(operator, 'reload')
  await holds('db', 'hunter2\nmore\n')
})

t.test("a template's output file is unchanged when its token loses a permission, even after a restart", async t => {
  const own = await startAgent(t, {
    conf: { 'acl.json': { acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: root } } } },
  })
  const write = (route: string, body: unknown) =>
    own.api(`/v1/${route}?token=${root}`, { method: 'PUT', body: JSON.stringify(body) })
  const policy = (prefix: string) => ({ Name: 'lb', Rules: `key_prefix "${prefix}" { policy = "read" }` })
  const { ID } = (await (await write('acl/policy', policy('lb/'))).json()) as { readonly ID: string }
  await write('acl/token', { SecretID: reader, Policies: [{ ID }] })
  for (const key of ['a', 'b']) await write(`kv/lb/${key}`, 1)
  const contents = '{{range ls "lb/"}}{{.Key}}{{end}}'
  writeConf(path.join(own.conf, 'lb.json'), { template: { contents, destination: file('lb'), token: reader } })
  fs.writeFileSync(file('lb.ctmpl'), contents)
  const once = ['template', '-once', '-consul-token', reader, '-template', `${file('lb.ctmpl')}:${file('lb-once')}`]
  t.equal((await muster(once, { agent: own })).code, 0)
  await holds('lb', 'ab')
  await write(`acl/policy/${ID}`, policy('lb/a'))
  await own.stop()
  const options = { agent: await own.restart(), env: { CONSUL_HTTP_TOKEN: root } }
  const status = await until('the template fails', async () => {
    const { out } = await muster(['template', 'status'], options)
    return out.includes('ACLs now hide') && out
  })
  t.match(status, /failed[^]*Filtered: +ACLs hide entries of prefix "lb\/"[^]*run "muster reload" to accept/)
  t.match(await muster(once, options), { code: 1, err: `delete ${file('.lb-once.muster-acl')} to accept` })
  await Promise.all([holds('lb', 'ab'), holds('lb-once', 'ab')])
  await muster(['reload'], options)
  await holds('lb', 'a')
  fs.rmSync(file('.lb-once.muster-acl'))
  await muster(once, options)
  await holds('lb-once', 'a')
})

t.test('agent templates switch to a new default token, and their commands get CONSUL_HTTP_ADDR', async () => {
  const other = uuid(4)
  await put('acl/policy', { Name: 'other', Rules: 'key "shared/b" { policy = "read" }' })
  await put('acl/policy', { Name: 'shared', Rules: 'key_prefix "shared/" { policy = "read" }' })
  await put('acl/token', { SecretID: other, Policies: [{ Name: 'other' }] })
  await put('acl/token', { SecretID: uuid(5), Policies: [{ Name: 'shared' }] })
  for (const key of ['a', 'b']) await put(`kv/shared/${key}`, '1')
  await put('agent/token/default', { Token: other })
  const template = {
    contents: '{{range ls "shared"}}{{.Key}}{{end}}',
    destination: file('shared'),
    command: `printf $CONSUL_HTTP_ADDR > ${file('address')}`,
  }
  writeConf(path.join(agent.conf, 'shared.json'), { template })
  await as(root, 'reload')
  await Promise.all([holds('shared', 'b'), holds('address', `127.0.0.1:${agent.http}`)])
  await put('agent/token/default', { Token: uuid(5) })
  await holds('shared', 'ab')
  await put('agent/token/default', { Token: '' })
})

t.test('muster plan shows no diff of a destination that contains a NUL character', async t => {
  fs.writeFileSync(file('wide'), 'password=hunter2\n', 'utf16le')
  const declaration = path.join(agent.conf, 'wide.hcl')
  writeConf(declaration, 'template { contents = "new" destination = "wide" }')
  t.teardown(() => fs.rmSync(declaration))
  t.match((await as(root, 'plan')).out, /\/wide\nThe file would change\. Text with a NUL character is not shown\.\n/)
})

t.test('muster validate reports errors in template config blocks and in template sources', async t => {
  const validate = async (value: unknown): Promise<string> => {
    const { err, out } = await muster(['validate', '-'], { input: JSON.stringify(value) })
    return err + out
  }
  const one = { contents: 'a', destination: 'a' }
  for (const [value, message] of [
    [{ template: one }, /valid!.*1 template\./],
    [{ template: { ...one, sorce: 'a' } }, /Did you mean "source"/],
    [{ templates: [one, { ...one, destination: './a' }] }, /the template destination .* is declared twice/],
    [{ templates: [{ destination: 'a' }] }, /either "source" or "contents"/],
    [{ templates: [{ ...one, perms: 644 }] }, /octal mode/],
    [{ templates: [{ ...one, wait: { min: '5s', max: '1s' } }] }, /a larger maximum/],
    [{ templates: [{ ...one, command_timeout: 30 }] }, /must be a duration.*"30s"/],
    [{ templates: [{ ...one, error_fatal: true }] }, /never stops the agent/],
    [{ templates: [{ ...one, contents: '\n{{end}}' }] }, /unexpected end, at 2:3 of "contents"/],
  ] as const)
    t.match(await validate(value), message)
})

t.test('muster template -once renders, runs the command and reports failures in its exit code', async t => {
  const source = file('once.ctmpl')
  fs.writeFileSync(source, '{{key "db"}} {{(node).Node.Node}}')
  const spec = `${source}:${file('once')}`
  t.strictSame(await as(root, 'template', '-once', '-dry', '-template', spec), {
    code: 0,
    out: `> ${file('once')}\nhunter2 n1`,
    err: '',
  })
  t.notOk(fs.existsSync(file('once')))
  t.match(await as(root, 'template', '-once', '-template', `${spec}:echo a:b; false`), {
    code: 1,
    err: /exited with 1.*a:b/,
  })
  t.equal((await as(root, 'template', '-once', '-template', `${spec}:cp ${file('once')} ${file('copy')}`)).code, 0)
  t.equal(fs.readFileSync(file('copy'), 'utf8'), 'hunter2 n1', 'the command was still pending')
  t.match(await as(uuid(9), 'template', '-once', '-template', spec), { code: 1, err: /ACL not found/ })
  const config = file('config')
  const run = (text: string) => {
    fs.writeFileSync(config, `${text}\ntemplate { contents = "<key \`db\`>" destination = "${file('configured')}" }`)
    return as('', 'template', '-config', config)
  }
  const ran = await run(
    `consul { token = "${reader}" retry { attempts = 1 } } once = true max_stale = "1s" default_delimiters { left = "<" right = ">" }`,
  )
  t.match(ran, { code: 0, err: /"max_stale" has no effect/ })
  await holds('configured', 'hunter2')
  t.match(await run('consul { adress = "a" }'), { code: 1, err: /config:1:10.*Did you mean "consul.address"/ })
  t.match(await run('template_error_fatal = true default_delimiters { left = "<" }'), {
    code: 1,
    err: /template failed/,
  })
})

t.test("muster template reloads and exits on the signals set in consul-template's settings", async t => {
  const config = file('signals.hcl')
  const declare = (contents: string): void => {
    const settings = 'reload_signal = "SIGUSR2" exec { command = "" } consul { retry { max_backoff = "0s" } }'
    fs.writeFileSync(config, `${settings} template { contents = "${contents}" destination = "${file('signals')}" }`)
  }
  declare('first')
  const args = ['template', '-config', config, '-max-stale=1s']
  const { child, exited, out } = startCommand(t, agent, ...args, '-kill-signal=SIGQUIT')
  await holds('signals', 'first')
  declare('second')
  child.kill('SIGUSR2')
  await holds('signals', 'second')
  child.kill('SIGQUIT')
  t.strictSame([await exited, out()], [0, ''])
  t.match(await as('', ...args, '-reload-signal=SIGTERM'), { code: 1, err: /"SIGTERM" is not a signal that is free/ })
})

t.test('after a restart, the agent renders a template from a saved copy if its source file is gone', async t => {
  const own = await startAgent(t)
  const source = file('lost.ctmpl')
  const destination = file('lost')
  fs.writeFileSync(source, '{{keyOrDefault "a" "none"}}')
  writeConf(path.join(own.conf, 'lost.json'), { templates: [{ source, destination }] })
  await holds('lost', 'none')
  await own.stop()
  fs.rmSync(source)
  const restarted = await own.restart()
  await restarted.api('/v1/kv/a', { method: 'PUT', body: 'new' })
  await holds('lost', 'new')
  t.match((await muster(['template', 'status'], { agent: restarted })).out, /failed[^]*cannot read the source/)
})

t.test("muster template can watch 250 services without exceeding the agent's connection limit", async t => {
  const names = Array.from({ length: 250 }, (_, i) => `web${i}`)
  for (let at = 0; at < names.length; at += 25)
    await Promise.all(names.slice(at, at + 25).map(name => register(name, name)))
  fs.writeFileSync(
    file('many.ctmpl'),
    '{{$n := 0}}{{range services}}{{$n = add $n (len (service .Name))}}{{end}}{{$n}}',
  )
  const { child, exited, out } = startCommand(
    t,
    agent,
    'template',
    '-consul-token',
    reader,
    '-template',
    `${file('many.ctmpl')}:${file('many')}`,
  )
  await holds('many', '251')
  await register('web99', 'second')
  await holds('many', '252')
  t.notMatch(agent.output(), /too many open connections/)
  child.kill('SIGTERM')
  t.strictSame([await exited, out()], [0, ''])
})
