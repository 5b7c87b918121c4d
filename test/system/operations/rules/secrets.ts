import fs from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { until } from '../../../support/until.js'
import type { Fleet } from '../fleet.js'
import type { Machine } from '../machine.js'
import { running, type Model } from '../model.js'

const publicTargets = [
  'agent/self',
  'agent/ready',
  'agent/problems',
  'agent/checks',
  'agent/sync',
  'status/fleet',
  'changes',
]

/** Searches outputs, logs, responses without a token, and the memory of the client agents. */
export async function leakedSecrets(fleet: Fleet, model: Model): Promise<string[]> {
  const machines = running(model).map(({ host }) => fleet.machine(host))
  for (const machine of fleet.history) addAgentTokens(fleet, machine)
  const responses = machines.flatMap(({ agent }) =>
    publicTargets.map(async target => {
      // This process may still have idle connections to a machine that has lost power at the same address.
      const response = await until(`${agent.name} responds`, () => agent.api(`/v1/${target}`), 10_000)
      const text = [...response.headers.values(), await response.text()].join('\n')
      return { source: `/v1/${target} on ${agent.name}`, text }
    }),
  )
  const texts = [
    ...fleet.transcript.outputs.splice(0).map(({ command, text }) => ({ source: `the output of "${command}"`, text })),
    ...fleet.history.map(({ agent }) => ({ source: `the log of ${agent.name}`, text: agent.output })),
    ...(await Promise.all(responses)),
  ]
  for (const { host } of running(model, 'client')) {
    const { agent, secrets } = fleet.machine(host)
    const foreign = [...(await uuidsInMemory(agent.pid))].filter(uuid => !secrets.has(uuid))
    texts.push({ source: `the memory of the client agent on ${host}`, text: foreign.join() })
  }
  return texts.flatMap(({ source, text }) =>
    [...fleet.secrets].flatMap(([secret, description]) =>
      text.includes(secret) ? `${source} has ${description}` : [],
    ),
  )
}

function addAgentTokens(fleet: Fleet, machine: Machine): void {
  const file = 'data/enrollment.json'
  if (!fs.existsSync(machine.path(file))) return
  const { secrets = {} } = JSON.parse(machine.read(file)) as { secrets?: Record<string, string> }
  for (const [kind, secret] of Object.entries(secrets))
    machine.secrets.add(fleet.addSecret(secret, `the ${kind} token of ${machine.agent.name}`))
}

const chunk = Buffer.alloc(1 << 22)
const dash = 0x2d

/** Traffic is encrypted, so only the memory of a process shows which tokens it has received. */
async function uuidsInMemory(pid: number | undefined): Promise<ReadonlySet<string>> {
  const found = new Set<string>()
  const maps = await fs.promises.readFile(`/proc/${pid}/smaps`, 'utf8')
  const memory = fs.openSync(`/proc/${pid}/mem`, 'r')
  for (const [, from = '', to = '', residentKb] of maps.matchAll(/^(\w+)-(\w+) rw-p [^]*?^Rss: +(\d+)/gm)) {
    const start = parseInt(from, 16)
    const end = parseInt(to, 16)
    // The stacks of threads are large, and almost unused.
    if (Number(residentKb) * 1024 * 50 < end - start) continue
    for (let position = start; position < end; position += chunk.length) {
      // Otherwise, the lookups of this process would time out on a slow machine.
      await nextTurn()
      const bytes = readMemory(memory, position, Math.min(chunk.length, end - position))
      for (let at = bytes.indexOf(dash); at >= 0; at = bytes.indexOf(dash, at + 1))
        if (bytes[at + 5] === dash && bytes[at + 10] === dash && bytes[at + 15] === dash)
          found.add(bytes.toString('latin1', at - 8, at + 28))
    }
  }
  fs.closeSync(memory)
  return found
}

function readMemory(descriptor: number, position: number, length: number): Buffer {
  try {
    return chunk.subarray(0, fs.readSync(descriptor, chunk, 0, length, position))
  } catch {
    // The process has released this range in the meantime.
    return Buffer.alloc(0)
  }
}
