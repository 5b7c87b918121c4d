// Keys in the files of the servers, and keys that the API writes.
import { members, pools, running, stateOf, upgraded, type Model } from '../model.js'
import { keyPrefix } from '../observer.js'
import { combinations, hostsOf, possibleIf, type Context, type Operation } from '../operation.js'
import { deployKeys } from '../procedures.js'

const forms = ['inline', 'file']
const undeclaredKeys = ({ declaredKeys }: Model): string[] => pools.keys.filter(key => !declaredKeys.has(key))

/** Every deployment writes the whole file, which repairs it. */
function repair(model: Model): void {
  for (const { invalid } of members(model, 'server')) invalid.delete('keys.json')
}

function declare(model: Model, key: string, form: string, value: number): void {
  model.declaredKeys.set(key, { form, value })
  model.writtenKeys.delete(key)
  repair(model)
}

async function deploy({ fleet, after }: Context): Promise<void> {
  for (const { host } of running(after, 'server')) await deployKeys(fleet.machine(host), after)
}

export const keyOperations: readonly Operation[] = [
  {
    // This also edits a key, and moves it between the config file and the directory.
    name: 'declare-key',
    weight: 6,
    choices: () => combinations(pools.keys, forms),
    apply: (model, key, form) => {
      declare(model, key, form, model.serial)
    },
    run: deploy,
  },
  {
    name: 'rename-key',
    weight: 2,
    waits: true,
    choices: model => combinations(model.declaredKeys.keys(), undeclaredKeys(model), forms),
    apply: (model, from, to, form) => {
      declare(model, to, form, model.declaredKeys.get(from)?.value ?? 0)
      model.declaredKeys.delete(from)
    },
    run: deploy,
  },
  {
    name: 'undeclare-key',
    weight: 2,
    waits: true,
    choices: model => combinations(model.declaredKeys.keys()),
    apply: (model, key) => {
      model.declaredKeys.delete(key)
      repair(model)
    },
    run: deploy,
  },
  {
    name: 'break-keys',
    weight: 1,
    waits: true,
    choices: model => combinations(hostsOf(upgraded(model, 'server'))),
    apply: (model, host) => stateOf(model, host).invalid.set('keys.json', 'config-error'),
    run: ({ fleet }, host) =>
      fleet.machine(host).separately(() => fleet.machine(host).write('conf/keys.json', '{"kv":[{"key":')),
  },
  {
    name: 'repair-keys',
    weight: 2,
    choices: model => possibleIf(running(model).some(({ invalid }) => invalid.has('keys.json'))),
    apply: repair,
    run: deploy,
  },
  {
    name: 'put-key',
    weight: 4,
    waits: true,
    choices: model => combinations(hostsOf(running(model)), undeclaredKeys(model)),
    apply: (model, _host, key) => model.writtenKeys.set(key, model.serial),
    run: ({ fleet, after }, host, key) => fleet.machine(host).put(`/v1/kv/${keyPrefix}${key}`, after.serial),
  },
  {
    name: 'delete-key',
    weight: 1,
    choices: model => combinations(model.writtenKeys.keys()),
    apply: (model, key) => model.writtenKeys.delete(key),
    run: ({ fleet }, key) => fleet.operate(`muster kv delete ${keyPrefix}${key}`),
  },
]
