// Changes of the files that declare services.
import { pools, readFiles, running, stateOf, upgraded, type MachineState, type Model } from '../model.js'
import { combinations, hostsOf, type Operation } from '../operation.js'
import { deployFile, filesOf, serviceDirectory, serviceFile } from '../procedures.js'

const validFiles = ({ invalid }: MachineState): string[] => pools.files.filter(file => !invalid.has(file))
const fileOf = (model: Model, host: string, id: string): string => stateOf(model, host).declared.get(id)?.file ?? ''
const idsIn = ({ declared }: MachineState, files: readonly string[]): string[] =>
  [...declared].flatMap(([id, { file }]) => (files.includes(file) ? id : []))
const editableIds = (machine: MachineState): string[] => idsIn(machine, validFiles(machine))

function declare(model: Model, host: string, id: string, name: string, file = fileOf(model, host, id)): void {
  const machine = stateOf(model, host)
  machine.declared.set(id, { name, port: model.serial, file })
  readFiles(machine, file)
}

function move(machine: MachineState, id: string, file: string): void {
  const service = machine.declared.get(id)
  if (service !== undefined) machine.declared.set(id, { ...service, file })
}

export function undeclare(machine: MachineState, id: string): void {
  machine.declared.delete(id)
  if (machine.registered.get(id) === null) machine.registered.delete(id)
}

const damages: Readonly<Record<string, (text: string) => string>> = {
  truncated: text => text.slice(0, text.indexOf('"]},"interval"')),
  misspelled: text => text.replace('"port"', '"prot"'),
  empty: () => '',
}

export const fileOperations: readonly Operation[] = [
  {
    name: 'add-service',
    weight: 14,
    choices: model =>
      running(model).flatMap(one => {
        const ids = pools.ids.filter(id => !one.declared.has(id))
        return combinations([one.host], ids, pools.services, validFiles(one))
      }),
    apply: declare,
    run: (context, host, _id, _name, file) => deployFile(context, host, file),
  },
  {
    name: 'edit-service',
    weight: 8,
    choices: model => upgraded(model).flatMap(one => combinations([one.host], editableIds(one), pools.services)),
    apply: declare,
    run: (context, host, id) => deployFile(context, host, fileOf(context.after, host, id)),
  },
  {
    name: 'move-service',
    weight: 4,
    choices: model =>
      upgraded(model)
        .flatMap(one => combinations([one.host], editableIds(one), validFiles(one)))
        .filter(([host = '', id = '', file]) => fileOf(model, host, id) !== file),
    apply: (model, host, id, file) => {
      const machine = stateOf(model, host)
      for (const saved of [file, fileOf(model, host, id)]) readFiles(machine, saved)
      move(machine, id, file)
    },
    run: async (context, host, id, file) => {
      await deployFile(context, host, file)
      await deployFile(context, host, fileOf(context.before, host, id))
    },
  },
  {
    name: 'delete-service',
    weight: 3,
    waits: true,
    choices: model => upgraded(model).flatMap(one => combinations([one.host], editableIds(one))),
    apply: (model, host, id) => {
      const machine = stateOf(model, host)
      const file = fileOf(model, host, id)
      undeclare(machine, id)
      readFiles(machine, file)
    },
    run: (context, host, id) => deployFile(context, host, fileOf(context.before, host, id)),
  },
  {
    name: 'rename-file',
    weight: 4,
    choices: model =>
      upgraded(model).flatMap(one => {
        // The last valid version of an empty file belongs to its name.
        const sources = [...filesOf(one)].filter(file => one.invalid.get(file) !== 'config-warning')
        return combinations(
          [one.host],
          sources,
          pools.files.filter(file => !filesOf(one).has(file)),
        )
      }),
    apply: (model, host, from, to) => {
      const machine = stateOf(model, host)
      for (const id of idsIn(machine, [from])) move(machine, id, to)
      if (machine.invalid.delete(from)) {
        machine.invalid.set(to, 'config-error')
        machine.renamed.add(to)
      } else readFiles(machine, to)
    },
    run: ({ fleet, after }, host, from, to) => {
      const rename = () => fleet.machine(host).sh(`cd ${serviceDirectory(stateOf(after, host))}; mv ${from} ${to}`)
      return stateOf(after, host).invalid.has(to) ? fleet.machine(host).separately(rename) : rename()
    },
  },
  {
    name: 'delete-file',
    weight: 2,
    waits: true,
    choices: model => upgraded(model).flatMap(one => combinations([one.host], filesOf(one))),
    apply: (model, host, file) => {
      const machine = stateOf(model, host)
      for (const id of idsIn(machine, [file])) undeclare(machine, id)
      machine.invalid.delete(file)
    },
    run: deployFile,
  },
  {
    name: 'break-file',
    weight: 4,
    waits: true,
    choices: model =>
      upgraded(model).flatMap(one =>
        combinations(
          [one.host],
          validFiles(one).filter(file => filesOf(one).has(file)),
          Object.keys(damages),
        ),
      ),
    apply: (model, host, file, damage) => {
      stateOf(model, host).invalid.set(file, damage === 'empty' ? 'config-warning' : 'config-error')
      stateOf(model, host).renamed.delete(file)
      readFiles(stateOf(model, host), file)
    },
    run: ({ fleet, after }, host, file, damage) => {
      const content = damages[damage]?.(serviceFile(fleet, stateOf(after, host), file))
      const target = `${serviceDirectory(stateOf(after, host))}/${file}`
      return fleet.machine(host).separately(() => fleet.machine(host).write(target, content))
    },
  },
  {
    name: 'repair-file',
    weight: 4,
    waits: true,
    choices: model =>
      upgraded(model).flatMap(one =>
        combinations(
          [one.host],
          [...filesOf(one)].filter(file => one.invalid.has(file)),
        ),
      ),
    apply: (model, host, file) => {
      stateOf(model, host).invalid.delete(file)
      readFiles(stateOf(model, host), file)
    },
    run: deployFile,
  },
  {
    name: 'redeploy',
    weight: 2,
    choices: model => combinations(hostsOf(upgraded(model))),
    apply: (model, host) => {
      readFiles(stateOf(model, host))
    },
    run: ({ fleet }, host) =>
      fleet.machine(host).sh('cp -a conf new; rm -r conf/*; cp -a new/* conf; rm -r new; muster reload || true'),
  },
  {
    name: 'reload',
    weight: 2,
    choices: model => combinations(hostsOf(running(model))),
    apply: (model, host) => {
      readFiles(stateOf(model, host))
    },
    run: async ({ fleet, after }, host) => {
      const { code, text } = await fleet.machine(host).attempt('muster reload')
      if (code === 0 && [...stateOf(after, host).invalid.values()].includes('config-error'))
        throw new Error(`reload succeeded with an invalid file: ${text}`)
    },
  },
]
