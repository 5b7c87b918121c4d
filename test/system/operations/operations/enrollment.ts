// The ways in which a machine gets its identity, and loses it.
import { until } from '../../../support/until.js'
import {
  addCopy,
  addMachine,
  areServersCurrent,
  freeHosts,
  freeNames,
  hasValidFiles,
  isDenied,
  isDispensable,
  isSameName,
  members,
  namesFor,
  readFiles,
  running,
  stateOf,
  upgraded,
  type MachineState,
  type Model,
} from '../model.js'
import { combinations, hostsOf, type Context, type Operation } from '../operation.js'
import {
  createJoinToken,
  deployKeys,
  deployTokenFile,
  expectRejection,
  initFile,
  install,
  join,
  printedFix,
  waitForServers,
} from '../procedures.js'

const removed = ({ machines }: Model): MachineState[] => [...machines.values()].filter(one => one.status === 'removed')
export const spellingsOf = ({ role, node }: MachineState): string[] =>
  namesFor(role).filter(name => isSameName(name, node))

/** The machine retains its files, and none of its other state. */
export function rename(model: Model, host: string, node: string): void {
  const previous = stateOf(model, host)
  Object.assign(addCopy(model, previous, host, node), {
    revision: previous.revision,
    hasTokenFile: previous.hasTokenFile,
  })
}

export async function renameMachine(context: Context, host: string, node: string): Promise<void> {
  const machine = context.fleet.machine(host)
  // Until it has joined again, the agent is a single server, with locks of its own.
  await machine.lock.disable()
  await context.fleet.operate(`muster remove ${stateOf(context.before, host).node}`)
  await machine.stop()
  await machine.sh(`rm -rf data/* conf/key.json ${initFile}; echo ${node} > hostname`)
  await machine.start()
  await join(context, host)
}

async function joinWithDeclaredToken({ fleet, after }: Context, host: string): Promise<void> {
  const token = await fleet.operate(`echo ${fleet.encryptionKey} | muster join-token generate -`, {
    printsSecret: true,
  })
  fleet.addSecret(token, 'a declared join token')
  const servers = running(after, 'server').map(server => fleet.machine(server.host))
  for (const server of servers) {
    await server.sh(`umask 077; echo ${token} > declared.token`)
    const declared = { join_tokens: [{ name: 'web', secret_file: server.path('declared.token') }] }
    await server.write('conf/declared-token.json', { acl: { declared } })
    await server.sh('muster reload')
  }
  await fleet.machine(host).sh(`muster join ${token} ${fleet.machine(fleet.operatorHost).host.address}`)
}

export const enrollmentOperations: readonly Operation[] = [
  {
    name: 'enroll',
    weight: 8,
    choices: model => {
      const kinds = ['default', 'single-use', 'named', 'limited', 'ephemeral', 'last-release']
      return running(model, 'client').length < 3
        ? combinations(freeHosts(model), freeNames(model, 'client'), kinds)
        : []
    },
    apply: (model, host, node, kind) => {
      const machine = addMachine(model, host, node, 'client')
      machine.hasTokenFile = kind === 'ephemeral'
      machine.runsLastRelease = kind === 'last-release'
      if (kind === 'limited') machine.allowed = ['base', 'web']
    },
    run: async (context, host, node, kind) => {
      const machine = await install(context, host)
      if (kind === 'ephemeral') await deployTokenFile(context, host)
      await machine.boot()
      const flags = { 'single-use': ['-uses=1', `-node-prefix=${node.slice(0, 2)}`], 'named': [`-node=${node}`] }[kind]
      await (kind === 'ephemeral' ? machine.sh('muster ready -wait=1m') : join(context, host, ...(flags ?? [])))
    },
  },
  {
    name: 'enroll-with-declared-token',
    weight: 1,
    waits: true,
    choices: model =>
      members(model, 'server').every(one => hasValidFiles(one) && one.status === 'running')
        ? combinations(freeHosts(model), freeNames(model, 'client'))
        : [],
    apply: (model, host, node) => {
      addMachine(model, host, node, 'client')
      for (const server of running(model, 'server')) readFiles(server)
    },
    run: async (context, host) => {
      const { fleet, after } = context
      await (await install(context, host)).boot()
      await joinWithDeclaredToken(context, host)
      for (const server of running(after, 'server'))
        await fleet.machine(server.host).sh('rm conf/declared-token.json; muster reload')
    },
  },
  {
    name: 'allow-service',
    weight: 6,
    waits: true,
    choices: model =>
      upgraded(model).flatMap(one =>
        combinations(
          [one.host],
          [...one.declared.keys()].filter(id => isDenied(one, id)),
        ),
      ),
    apply: (model, host, id) => {
      const machine = stateOf(model, host)
      machine.allowed = machine.allowed?.concat(machine.declared.get(id)?.name ?? [])
    },
    run: async ({ fleet }, host, id) => {
      const problems = await fleet.machine(host).observer?.get<Record<string, string>[]>('/v1/agent/problems')
      const problem = problems?.find(({ Code, Subject }) => Code === 'sync-denied' && Subject === `service "${id}"`)
      await fleet.operate(printedFix(problem?.Remedy ?? '', 'muster acl'), { printsSecret: true })
    },
  },
  {
    name: 'clone',
    weight: 2,
    waits: true,
    choices: model =>
      combinations(
        hostsOf(upgraded(model, 'client').filter(hasValidFiles)),
        freeHosts(model),
        freeNames(model, 'client'),
      ),
    apply: (model, from, host, node) => {
      const original = stateOf(model, from)
      addCopy(model, original, host, node).hasTokenFile = original.hasTokenFile
    },
    run: async (context, from, host) => {
      const original = context.fleet.machine(from)
      const clone = await install(context, host)
      const { hasTokenFile } = stateOf(context.after, host)
      // A temporary file may vanish during the copy.
      await until('the disk is copied', () => clone.sh(`cp -a ${original.path('data')} . && echo copied`))
      for (const secret of original.secrets) clone.secrets.add(secret)
      if (hasTokenFile) await deployTokenFile(context, host)
      await clone.boot()
      await (hasTokenFile ? clone.sh('muster ready -wait=1m') : join(context, host))
    },
  },
  {
    name: 'reinstall',
    weight: 2,
    waits: true,
    choices: model =>
      members(model)
        .filter(one => isDispensable(model, one))
        .flatMap(one => combinations([one.host], spellingsOf(one))),
    apply: (model, host, node) => addCopy(model, stateOf(model, host), host, node),
    run: async (context, host, node) => {
      await context.fleet.machine(host).shutDown()
      const machine = await install(context, host, { withKeys: false })
      await machine.boot()
      await join(context, host, `-node=${node}`)
      if (stateOf(context.after, host).role === 'server') await deployKeys(machine, context.after)
    },
  },
  {
    // The operator first tries an ordinary token, and then follows the error message.
    name: 'reuse-name',
    weight: 8,
    waits: true,
    choices: model =>
      members(model, 'client')
        .filter(({ status }) => status === 'off')
        .flatMap(one => combinations([one.host], freeHosts(model), spellingsOf(one))),
    apply: (model, previous, host, node) => {
      model.machines.delete(previous)
      addMachine(model, host, node, 'client')
    },
    run: async (context, _previous, host) => {
      const { fleet } = context
      await (await install(context, host)).boot()
      const token = await createJoinToken(fleet)
      const error = await expectRejection(fleet, host, `muster join ${token}`)
      // The fix either creates another token, or frees the name.
      const output = await fleet.operate(printedFix(error, 'muster '), { printsSecret: true })
      await fleet.machine(host).sh(`muster join ${output.startsWith('muster1_') ? output : token}`)
    },
  },
  {
    name: 'rename',
    weight: 1,
    choices: model =>
      upgraded(model, 'client')
        .filter(one => hasValidFiles(one) && !one.hasTokenFile)
        .flatMap(one => combinations([one.host], [...freeNames(model, 'client'), ...spellingsOf(one)])),
    apply: rename,
    run: renameMachine,
  },
  {
    // A machine with a token file enrolls under its new host name.
    name: 'rename-ephemeral',
    weight: 1,
    waits: true,
    choices: model =>
      combinations(
        hostsOf(upgraded(model, 'client').filter(one => one.hasTokenFile && hasValidFiles(one))),
        freeNames(model, 'client'),
      ),
    apply: rename,
    run: async (context, host, node) => {
      const machine = context.fleet.machine(host)
      await deployTokenFile(context, host)
      await machine.lock.disable()
      await machine.shutDown()
      await machine.write('hostname', node)
      await machine.boot()
      await machine.sh('muster ready -wait=1m')
      await context.fleet.operate(`muster remove ${stateOf(context.before, host).node}`)
    },
  },
  {
    // The operator forgets to stop the agent, until `discard`.
    name: 'remove',
    weight: 3,
    choices: model =>
      combinations(
        hostsOf(
          members(model).filter(
            one =>
              isDispensable(model, one) && (one.role === 'client' || one.status === 'off' || areServersCurrent(model)),
          ),
        ),
      ),
    apply: (model, host) => {
      if (stateOf(model, host).status === 'off') model.machines.delete(host)
      else stateOf(model, host).status = 'removed'
      model.interrupted.add(host)
    },
    run: async ({ fleet, before, after }, host) => {
      const { node, role } = stateOf(before, host)
      await fleet.operate(`muster remove ${node}`)
      if (role === 'server') await waitForServers(fleet, after)
    },
  },
  {
    name: 'discard',
    weight: 8,
    choices: model => combinations(hostsOf(removed(model))),
    apply: (model, host) => model.machines.delete(host),
    run: ({ fleet }, host) => fleet.machine(host).shutDown(),
  },
  {
    name: 'rejoin',
    weight: 6,
    waits: true,
    choices: model =>
      combinations(
        hostsOf(
          removed(model).filter(
            one =>
              !one.runsLastRelease
              && hasValidFiles(one)
              && freeNames(model, one.role).includes(one.node)
              && (one.role === 'client' || (areServersCurrent(model) && !one.hasInitFile)),
          ),
        ),
      ),
    apply: (model, host) => {
      const machine = Object.assign(stateOf(model, host), { status: 'running', enrollment: model.serial })
      readFiles(machine)
      model.interrupted.add(host)
    },
    run: async (context, host) => {
      if (stateOf(context.after, host).role === 'server') await deployKeys(context.fleet.machine(host), context.after)
      await join(context, host)
    },
  },
]
