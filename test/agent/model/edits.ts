import { noContent, type Content, type Disk } from './disk.js'
import type { Option, ServiceSpec, StandaloneSpec } from './entries.js'
import type { FileStep, StepOf } from './steps.js'

type Entry = ServiceSpec | StandaloneSpec

export const settingsFile = 'agent.json'

export const settingsContent = (rejectsOverrides: boolean): Content => ({
  ...noContent,
  settings: {
    reject_api_overrides: rejectsOverrides,
    sources: { docker: { enabled: true, host: 'unix:///fake/engine.sock' } },
  },
})

/** Applies a step to the files. `wait` lets time pass between two writes. */
export async function editFiles(disk: Disk, step: FileStep, wait: (ms: number) => Promise<void>): Promise<void> {
  switch (step.do) {
    case 'declare-service':
    case 'declare-check': {
      const entry = 'service' in step ? step.service : step.check
      const file = step.twice ? step.file : (find(disk, entry.id)?.file ?? step.file)
      replace(disk, step, file, entry.id, entry)
      break
    }
    case 'edit-service':
    case 'edit-checks': {
      const found = find(disk, step.id)
      if (found && 'checks' in found.entry) replace(disk, step, found.file, step.id, edited(found.entry, step))
      break
    }
    case 'edit-option': {
      const found = find(disk, step.entry)
      if (found) replace(disk, step, found.file, step.entry, withOption(found.entry, step.option))
      break
    }
    case 'drop': {
      const found = find(disk, step.entry)
      if (found) replace(disk, step, found.file, step.entry)
      break
    }
    case 'move':
      await move(disk, step, wait)
      break
    case 'save':
      replace(disk, step, step.file, '')
      break
    case 'damage':
      disk.write(step.file, { ...(disk.files.get(step.file) ?? noContent), damage: step.to }, step)
      break
    case 'repair-all':
      for (const [file, { damage }] of disk.enabled) if (damage !== undefined) replace(disk, step, file, '')
      break
    case 'rename':
      disk.rename(step.file, step.to, step)
      break
    case 'delete':
      disk.write(step.file, undefined, step)
      break
    case 'disable':
      disk.rename(step.file, `${step.file}.disabled`, step)
      break
    case 'enable-all':
      for (const file of [...disk.files.keys()]) disk.rename(file, file.replace('.disabled', ''), step)
      break
    case 'reject-overrides':
      disk.write(settingsFile, settingsContent(step.on), step)
  }
}

/** Finds the first file that has a service or a standalone check. */
export function find(disk: Disk, id: string): { file: string; entry: Entry } | undefined {
  return disk.enabled
    .flatMap(([file, { services, checks }]) => [...services, ...checks].map(entry => ({ file, entry })))
    .find(({ entry }) => entry.id === id)
}

/** Saves a file without the entry `id`, and with `entry`. */
function replace(disk: Disk, step: FileStep, file: string, id: string, entry?: Entry): void {
  const { services, checks } = disk.files.get(file) ?? noContent
  const entries = [...services, ...checks].filter(one => one.id !== id && one.id !== entry?.id).concat(entry ?? [])
  const content = { services: entries.filter(one => 'checks' in one), checks: entries.filter(one => 'probe' in one) }
  disk.write(file, content, step)
}

async function move(disk: Disk, step: StepOf<'move'>, wait: (ms: number) => Promise<void>): Promise<void> {
  const found = find(disk, step.entry)
  if (found === undefined || found.file === step.file) return
  if (step.first === 'add') replace(disk, step, step.file, step.entry, found.entry)
  else replace(disk, step, found.file, step.entry)
  await wait(step.gap)
  if (step.first === 'add') replace(disk, step, found.file, step.entry)
  else replace(disk, step, step.file, step.entry, found.entry)
}

/** Changes the option of a standalone check, or of the first check of a service. */
function withOption(entry: Entry, option: Option | undefined): Entry {
  const change = { option, reaps: undefined }
  if (!('checks' in entry)) return { ...entry, ...change }
  return { ...entry, checks: entry.checks.map((check, index) => (index === 0 ? { ...check, ...change } : check)) }
}

function edited(service: ServiceSpec, step: StepOf<'edit-service' | 'edit-checks'>): ServiceSpec {
  switch (step.change) {
    case 'port':
      return { ...service, port: service.port === 80 ? 81 : 80 }
    case 'name':
      return { ...service, name: service.name === 'web' ? 'db' : 'web' }
    case 'id':
      return { ...service, id: service.id === 'a' ? 'b' : 'a' }
    case 'reverse-checks':
      return { ...service, checks: service.checks.toReversed() }
    case 'drop-check':
      return { ...service, checks: service.checks.slice(1) }
    case 'prepend':
    case 'replace': {
      const others = service.checks.slice(step.change === 'replace' ? 1 : 0)
      return {
        ...service,
        checks: [step.check, ...others.filter(({ id }) => id === undefined || id !== step.check.id)],
      }
    }
  }
}
