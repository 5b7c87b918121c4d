// The parts of the manual's procedures that several operations share.
import { buildRelease } from '../../compat/build-release.js'
import { previousRelease } from '../../compat/releases.js'
import { program } from '../../support/agent-process.js'
import type { Fleet } from './fleet.js'
import type { Machine } from './machine.js'
import { members, running, stateOf, type MachineState, type Model } from './model.js'
import { keyPrefix, template } from './observer.js'
import type { Context } from './operation.js'

export const initFile = 'conf/10-init.json5'

export const serviceDirectory = ({ revision }: MachineState): string => (revision === undefined ? 'conf' : 'deploy')

export const filesOf = ({ declared }: MachineState): Set<string> => new Set([...declared.values()].map(one => one.file))

export function serviceFile(fleet: Fleet, { declared }: MachineState, file: string): string {
  const header = { Authorization: [`Bearer ${fleet.checkPassword}`] }
  const services = [...declared]
    .filter(([, service]) => service.file === file)
    .map(([id, { name, port }]) => ({ id, name, port, check: { http: fleet.checkUrl(id), header, interval: '1s' } }))
  return JSON.stringify({ services })
}

/** Writes a file as the model has it, or deletes it if it has no service. */
export function deployFile({ fleet, after }: Context, host: string, file: string): Promise<string> {
  const machine = fleet.machine(host)
  const state = stateOf(after, host)
  if (!filesOf(state).has(file)) return machine.sh(`rm ${serviceDirectory(state)}/${file}`)
  return machine.write(`${serviceDirectory(state)}/${file}`, serviceFile(fleet, state, file))
}

export function deployKeys(server: Machine, { declaredKeys }: Model): Promise<string> {
  const keysIn = (form: string): (readonly [string, number])[] => [
    [form, 1],
    ...[...declaredKeys].flatMap(([key, one]) => (one.form === form ? [[key, one.value] as const] : [])),
  ]
  const inline = keysIn('inline').map(([key, value]) => ({ key: keyPrefix + key, value: String(value) }))
  const config = { kv: [...inline, { prefix: keyPrefix, directory: 'keys' }] }
  const writes = keysIn('file').map(([key, value]) => `printf ${value} > conf/keys/${key}`)
  const commands = ['mkdir -p conf/keys', 'rm -f conf/keys/*', ...writes]
  return server.sh([...commands, `echo '${JSON.stringify(config)}' > conf/keys.json`].join('; '))
}

/** Installs muster and the files of the model on a new machine, which is still off. */
export async function install(context: Context, host: string, { withKeys = true } = {}): Promise<Machine> {
  const state = stateOf(context.after, host)
  const machine = await context.fleet.addMachine(host)
  machine.installProgram(state.runsLastRelease ? await buildRelease(previousRelease) : program)
  await machine.write('hostname', state.node)
  await machine.write('conf/00-agent.json', {
    client_addr: '0.0.0.0',
    // The operations include overrides.
    reject_api_overrides: false,
    performance: { leave_drain_time: '100ms' },
    service: { name: 'base', port: 80 },
    templates: [{ contents: template, destination: 'rendered', token: machine.token }],
    ...(state.role === 'server' && {
      snapshots: { directory: machine.path('backups') },
      store: { etcd: { quota: 2 ** 26 } },
    }),
  })
  for (const file of filesOf(state)) await deployFile(context, host, file)
  if (state.role === 'server' && withKeys) await deployKeys(machine, context.after)
  return machine
}

export async function createJoinToken(fleet: Fleet, ...flags: readonly string[]): Promise<string> {
  const token = await fleet.operate(['muster join-token create', ...flags].join(' '), { printsSecret: true })
  return fleet.addSecret(token, 'a join token')
}

/** The flags of a join token for a machine of the model. */
const scopeOf = ({ role, allowed = [], hasTokenFile }: MachineState): string[] => [
  ...(role === 'server' ? ['-server'] : []),
  ...(hasTokenFile ? ['-ttl=0', '-ephemeral'] : []),
  ...allowed.map(name => `-service=${name}`),
]

export async function join({ fleet, after }: Context, host: string, ...flags: readonly string[]): Promise<void> {
  const state = stateOf(after, host)
  await fleet.machine(host).sh(`muster join ${await createJoinToken(fleet, ...scopeOf(state), ...flags)}`)
  if (state.role === 'server') await waitForServers(fleet, after)
}

/** Installs and joins servers in place of lost ones. The cluster is complete only after the last of them. */
export async function replaceServers(context: Context, hosts: readonly string[]): Promise<void> {
  const { fleet, after } = context
  for (const host of hosts) {
    await (await install(context, host, { withKeys: false })).boot()
    await fleet.machine(host).sh(`muster join ${await createJoinToken(fleet, '-server')}`)
    await deployKeys(fleet.machine(host), after)
  }
  await waitForServers(fleet, after)
}

/** Gives a machine a new token, with which its agent enrolls by itself. */
export async function deployTokenFile({ fleet, after }: Context, host: string): Promise<void> {
  const machine = fleet.machine(host)
  await machine.write('conf/join.token', await createJoinToken(fleet, ...scopeOf(stateOf(after, host))))
  await machine.write('conf/join.json', { join_token_file: machine.path('conf/join.token') })
}

/** The manual requires this after each change of a server. Autopilot needs three servers or more, all running. */
export async function waitForServers(fleet: Fleet, model: Model): Promise<void> {
  const isComplete = running(model, 'server').length >= Math.max(3, members(model, 'server').length)
  await fleet.operate(isComplete ? 'muster operator autopilot state -wait=1m > /dev/null' : 'muster ready -wait=1m')
}

export const editInitFile = (server: Machine, key: string, value: string): Promise<string> =>
  server.sh(`sed -i 's|\\b${key}: "[^"]*"|${key}: "${value}"|' ${initFile}`)

/** Returns the command that starts with `start` in a message, as an operator would copy it. */
export function printedFix(message: string, start: string): string {
  const [, quoted, bare] = new RegExp(`"(${start}[^"]*)"|(${start}.*)`).exec(message) ?? []
  const fix = quoted ?? bare
  if (fix === undefined) throw new Error(`expected a fix that starts with "${start}" in: ${message}`)
  return fix
}

/**
 * Runs a command that must be rejected, and resolves with its output. The model covers the services and keys, so this
 * compares what else the command might have changed.
 */
export async function expectRejection(fleet: Fleet, host: string, command: string, token = ''): Promise<string> {
  const machine = fleet.machine(host)
  const read = async (): Promise<string[]> => {
    const lists = ['acl/tokens', 'acl/policies', 'acl/join-tokens'].map(list => fleet.get<unknown[]>(`/v1/${list}`))
    const files = await machine.sh('cksum conf/*.* data/node-id data/enrollment.json data/serf/* 2> /dev/null || true')
    return [...(await Promise.all(lists)).flat().map(entry => JSON.stringify(entry)), ...files.split('\n')]
  }
  const before = await read()
  const { code, text } = await machine.attempt(command, { token })
  if (code === 0) throw new Error(`"${command}" on ${host} was not rejected: ${text}`)
  const after = await read()
  const changed = [...before, ...after].filter(entry => before.includes(entry) !== after.includes(entry))
  if (changed.length > 0) throw new Error(`"${command}" on ${host} was rejected, but changed ${changed.join(', ')}`)
  return text
}
