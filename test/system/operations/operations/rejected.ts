// Errors that people make. Each command must be rejected, and must change nothing.
import { addMachine, areServersCurrent, freeHosts, freeNames, isSameName, pools, running, upgraded } from '../model.js'
import { keyPrefix } from '../observer.js'
import { combinations, hostsOf, type Context, type Operation } from '../operation.js'
import { createJoinToken, expectRejection, initFile, install } from '../procedures.js'

type Command = (context: Context) => string | Promise<string>

const onAnyMachine: Readonly<Record<string, Command>> = {
  'flag-omitted': () => 'muster maint -enable base',
  'unknown-service': () => 'muster maint -enable -service=bsae',
  'no-token': ({ before }) => `muster remove ${running(before)[0]?.node}`,
}

const asOperator: Readonly<Record<string, Command>> = {
  'declared-key': () => `muster kv put ${keyPrefix}inline 2`,
  'declared-prefix': () => `muster kv delete -recurse ${keyPrefix}`,
  'unknown-node': () => 'muster remove web-9',
  'own-server': ({ fleet, before }) => `muster remove ${before.machines.get(fleet.operatorHost)?.node}`,
  'primary-key': ({ fleet }) => `muster keyring -remove ${fleet.encryptionKey}`,
  'uninstalled-key': () => 'muster keyring -use "$(muster keygen)"',
  'truncated-snapshot': () =>
    'muster snapshot save part.snap; truncate -s -200 part.snap; muster snapshot restore part.snap',
}

/** Wrong ways to pass a valid join token. */
const joinErrors: Readonly<Record<string, (token: string) => string>> = {
  'truncated': token => token.slice(0, -9),
  'as-file-name': token => `@${token}`,
  'pasted-twice': token => `${token} ${token}`,
}

export const rejectedOperations: readonly Operation[] = [
  {
    name: 'wrong-command',
    weight: 1,
    waits: true,
    choices: model => combinations(hostsOf(upgraded(model).filter(one => !one.hasInitFile)), Object.keys(onAnyMachine)),
    run: async (context, host, kind) =>
      expectRejection(context.fleet, host, (await onAnyMachine[kind]?.(context)) ?? ''),
  },
  {
    name: 'wrong-operator-command',
    weight: 2,
    waits: true,
    choices: model => (areServersCurrent(model) ? combinations(Object.keys(asOperator)) : []),
    run: async (context, kind) => {
      const { fleet } = context
      await expectRejection(fleet, fleet.operatorHost, (await asOperator[kind]?.(context)) ?? '', fleet.managementToken)
    },
  },
  {
    name: 'init-again',
    weight: 1,
    waits: true,
    choices: model => combinations(hostsOf(upgraded(model).filter(one => !one.hasInitFile))),
    run: ({ fleet }, host) => expectRejection(fleet, host, 'muster init'),
  },
  {
    // The token has one use, which the failed attempt must not spend.
    name: 'enroll-after-error',
    weight: 2,
    waits: true,
    choices: model =>
      running(model, 'client').length < 3
        ? combinations(freeHosts(model), freeNames(model, 'client'), [...Object.keys(joinErrors), 'second-init'])
        : [],
    apply: (model, host, node) => addMachine(model, host, node, 'client'),
    run: async (context, host, _node, error) => {
      const machine = await install(context, host)
      await machine.boot()
      const token = await createJoinToken(context.fleet, '-uses=1')
      if (error === 'second-init') {
        await machine.write('conf/backups.json', { snapshots: { directory: machine.path('backups') } })
        await machine.sh('muster reload; muster init', { printsSecret: true })
      }
      const message = await expectRejection(context.fleet, host, `muster join ${joinErrors[error]?.(token) ?? token}`)
      if (error === 'second-init') {
        if (![initFile, 'data'].every(file => message.includes(machine.path(file))))
          throw new Error(`the error does not name the files to delete: ${message}`)
        await machine.stop()
        await machine.sh(`rm -r ${initFile} conf/backups.json data/*`)
        await machine.start()
      }
      await machine.sh(`muster join ${token}`)
    },
  },
  {
    name: 'enroll-with-running-name',
    weight: 1,
    waits: true,
    choices: model => {
      const names = pools.clients.filter(name => running(model).some(({ node }) => isSameName(node, name)))
      return combinations(freeHosts(model), names, ['default', 'named'])
    },
    run: async (context, host, node, kind) => {
      const { fleet } = context
      const after = structuredClone(context.after)
      addMachine(after, host, node, 'client')
      await (await install({ ...context, after }, host)).boot()
      const token = await createJoinToken(fleet, ...(kind === 'named' ? [`-node=${node}`] : []))
      await expectRejection(fleet, host, `muster join -wait=5s ${token}`)
      await fleet.machine(host).shutDown()
    },
  },
]
