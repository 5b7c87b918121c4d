import t from 'tap'
import { printJson } from '../../src/cli/output/format.js'
import { commands } from '../../src/cli/commands.js'
import { startAgent } from '../support/agent-process.js'
import { commandLine } from '../support/command-line.js'

/** Commands that need more than an agent and its files; their own tests cover them. */
const elsewhere = /^acl |^join-token |^snapshot inspect$|^rtt$/

/** Commands whose JSON has the names of datacenters, services and the like as keys. */
const keyedByName = ['info', 'catalog services', 'keyring', 'operator usage instances']

/** Commands whose JSON also has the deprecated lower-case fields. */
const withLegacyFields = ['validate', 'plan', 'reload']

/** Commands without `-format=json`, by reason. */
const without: Readonly<Record<string, readonly string[]>> = {
  'it runs until it is stopped, or runs programs': ['agent', 'exec', 'lock', 'monitor', 'template'],
  'it always prints JSON': ['kv export', 'watch', 'schema'],
  'it prints one word, or input for another program': [
    'keygen',
    'acl translate-rules',
    'completion',
    'man',
    'lookup',
    'services export',
  ],
  'it prints a join token': ['init', 'join-token generate'],
  'it prints only JSON': ['snapshot decode'],
  'it writes files': ['debug', 'login', 'snapshot save', 'tls ca create', 'tls cert create'],
  'it performs an action and prints only a confirmation': [
    ...['join', 'leave', 'force-leave', 'logout', 'services register', 'services deregister', 'snapshot restore'],
    ...['stop', 'template reload', 'template stop', 'kv put', 'kv delete', 'kv import', 'mirror remove-copies'],
    ...['operator raft remove-peer', 'operator raft transfer-leader', 'operator autopilot set-config'],
    ...['acl agent-tokens', 'acl set-agent-token', 'acl token delete', 'acl policy delete', 'acl role delete'],
    ...['acl auth-method delete', 'acl binding-rule delete', 'join-token revoke', 'remove'],
  ],
}

t.test('every CLI command that shows data supports -format=json and then prints only JSON', async t => {
  const agent = await startAgent(t, {
    conf: { 'web.json': { service: { name: 'web', port: 80 } } },
    flags: ['-encrypt=pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s='],
  })
  /** Arguments that some commands require besides the agent's address. */
  const needed: Readonly<Record<string, readonly string[]>> = {
    'validate': [agent.conf],
    'check': [agent.conf],
    'explain': ['web'],
    'check-config': [agent.conf],
    'keyring': ['-list'],
    'kv get': ['-recurse'],
    'kv sync': [agent.conf, 'conf', '-plan'],
    'event': ['-name=deploy'],
    'import': [`-from=http://127.0.0.1:${agent.http}`, '-plan'],
  }
  const lacking: string[] = []
  for (const entry of commands) {
    const { command } = await entry.load()
    if (!command.flags.some(({ name }) => name === 'format')) lacking.push(entry.name)
    else if (!elsewhere.test(entry.name)) {
      const line = [...entry.name.split(' '), '-format=json', ...(needed[entry.name] ?? [])]
      const { out, err } = await commandLine(line, { port: agent.http })
      t.doesNotThrow(() => void JSON.parse(out), `${entry.name}: ${out.slice(0, 200)}${err}`)
      if (![...keyedByName, ...withLegacyFields].includes(entry.name))
        t.notMatch(out, /^ {2,4}"[a-z][A-Za-z_]*":/m, `${entry.name}: keys are capitalized as in Consul`)
    }
  }
  t.strictSame(lacking.sort(), Object.values(without).flat().sort(), 'a command either has -format=json, or a reason')
})

t.test("the CLI's JSON output matches JSON.stringify, and preserves all digits of 64-bit integers", t => {
  const print = (value: unknown, indent?: string): string => {
    const printed: string[] = []
    printJson({ out: text => void printed.push(String(text)) }, value, indent)
    return printed.join('')
  }
  const value = { 'a': [], 'b': {}, 'c': [1, { d: null, e: undefined }], 'f"': 'g\n', 'h': [undefined] }
  for (const indent of ['  ', '    ']) t.equal(print(value, indent), `${JSON.stringify(value, null, indent)}\n`)
  t.equal(print({ Flags: 2n ** 64n - 1n }), '{\n  "Flags": 18446744073709551615\n}\n')
  t.end()
})
