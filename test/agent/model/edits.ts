import { isUnreadable, noContent, type Content, type Disk, type Method } from './disk.js'
import { serviceOf, type Option, type ServiceSpec, type StandaloneSpec } from './entries.js'
import { isExclusive, isInvalid, type Item } from './items.js'
import { namedFile, setupFiles, type FileStep, type StepOf } from './steps.js'

type Entry = ServiceSpec | StandaloneSpec | Item
type Wait = (ms: number) => Promise<void>

const settingsFile = 'agent.json'

const settingsContent = (rejectsOverrides: boolean): Content => ({
  ...noContent,
  items: [{ id: 'reject_api_overrides', value: rejectsOverrides }],
  settings: { sources: { docker: { enabled: true, host: 'unix:///fake/engine.sock' } } },
})

const setupItems: Readonly<Record<(typeof setupFiles)[number], readonly Item[]>> = {
  '00-agent.json5': [
    { id: 'log_level', value: 'TRACE' },
    { id: 'enable_local_script_checks', value: true },
  ],
  '10-init.json5': [
    { id: 'encrypt', value: Buffer.alloc(32, 1).toString('base64') },
    { id: 'node_meta.rack', value: 'init' },
  ],
}

/** Writes the files with which the agent first starts. No step deletes the last file of a directory. */
export function writeFirstFiles(disk: Disk): void {
  disk.write(settingsFile, settingsContent(false), {})
  if (disk.setup.hasSeveralPaths) for (const file of ['more/base.json', namedFile]) disk.write(file, noContent, {})
  restoreSetupFiles(disk, {})
}

/** Restores the files that the documentation requires at a restart. */
export function restoreRequiredFiles(disk: Disk): void {
  const named = disk.files.get(namedFile)
  if (named && disk.isNamed(namedFile) && isUnreadable(named))
    disk.write(namedFile, { ...named, damage: undefined }, {})
  if (!disk.value.exists) disk.writeValue(true)
}

function restoreSetupFiles(disk: Disk, method: Method): void {
  for (const file of disk.setup.isInitialized ? setupFiles : [])
    if (!disk.files.has(file)) disk.write(file, { ...noContent, items: setupItems[file] }, method)
}

/** Applies a step to the files. `wait` lets time pass between two writes. */
export async function editFiles(disk: Disk, step: FileStep, wait: Wait): Promise<void> {
  switch (step.do) {
    case 'declare-service':
    case 'declare-check':
    case 'declare-item': {
      const entry = 'service' in step ? step.service : 'check' in step ? step.check : step.item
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
      if (found && !('value' in found.entry))
        replace(disk, step, found.file, step.entry, withOption(found.entry, step.option))
      break
    }
    case 'drop': {
      const found = find(disk, step.entry)
      if (found) replace(disk, step, found.file, step.entry)
      break
    }
    case 'drop-item': {
      const found = nthItem(disk, step.nth)
      if (found) replace(disk, step, found.file, found.entry.id)
      break
    }
    case 'move':
    case 'move-item':
      await move(disk, step, wait)
      break
    case 'declare-many':
      await declareMany(disk, step, wait)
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
    case 'make-valid':
      makeValid(disk, step)
      break
    case 'restore-setup-files':
      restoreSetupFiles(disk, step)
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

interface Found {
  readonly file: string
  readonly entry: Entry
}

const entriesIn = ({ services, checks, items }: Content): readonly Entry[] => [...services, ...checks, ...items]

const allEntries = (disk: Disk): readonly Found[] =>
  disk.enabled.flatMap(([file, content]) => entriesIn(content).map(entry => ({ file, entry })))

/** Finds the first file that has a service, a standalone check or an item. */
export const find = (disk: Disk, id: string): Found | undefined => allEntries(disk).find(({ entry }) => entry.id === id)

/** Counts from the end, since the setup files come first. */
function nthItem(disk: Disk, nth: number): Found | undefined {
  const items = allEntries(disk).filter(({ file, entry }) => 'value' in entry && file !== settingsFile)
  return items.toReversed()[nth % items.length]
}

function save(disk: Disk, step: FileStep, file: string, entries: readonly Entry[]): void {
  const services = entries.filter(one => 'checks' in one)
  const checks = entries.filter(one => 'probe' in one)
  disk.write(file, { services, checks, items: entries.filter(one => 'value' in one) }, step)
}

/** Saves a file without the entry `id`, and with `entry`. */
function replace(disk: Disk, step: FileStep, file: string, id: string, entry?: Entry): void {
  const others = entriesIn(disk.files.get(file) ?? noContent).filter(one => one.id !== id && one.id !== entry?.id)
  save(disk, step, file, others.concat(entry ?? []))
}

/** Undoes all damage, and drops each entry that makes its file invalid. */
function makeValid(disk: Disk, step: FileStep): void {
  const taken = new Set<string>()
  const claim = (entries: readonly { readonly id: string }[]): boolean => {
    if (entries.some(({ id }) => taken.has(id))) return false
    for (const { id } of entries) taken.add(id)
    return true
  }
  const isValid = (entry: Entry): boolean => {
    if ('checks' in entry) return claim([entry, ...serviceOf(entry).checks])
    if ('probe' in entry)
      return !entry.probe.startsWith('script') && (entry.service === '' || taken.has(entry.service)) && claim([entry])
    if (isInvalid(entry) || (entry.id.startsWith('key-') && !disk.setup.isServer)) return false
    return !isExclusive(entry) || claim([entry])
  }
  const all = allEntries(disk).map(({ entry }) => entry)
  const servicesFirst = [...all.filter(one => 'checks' in one), ...all.filter(one => !('checks' in one))]
  const valid = new Set(servicesFirst.filter(isValid))
  for (const [file, content] of disk.enabled) {
    // A rename can leave the same object in two files.
    const entries = entriesIn(content).filter(entry => valid.delete(entry))
    if (content.damage !== undefined || entries.length < entriesIn(content).length) save(disk, step, file, entries)
  }
}

async function move(disk: Disk, step: StepOf<'move' | 'move-item'>, wait: Wait): Promise<void> {
  const found = step.do === 'move' ? find(disk, step.entry) : nthItem(disk, step.nth)
  if (found === undefined || found.file === step.file) return
  const { id } = found.entry
  if (step.first === 'add') replace(disk, step, step.file, id, found.entry)
  else replace(disk, step, found.file, id)
  await wait(step.gap)
  if (step.first === 'add') replace(disk, step, found.file, id)
  else replace(disk, step, step.file, id, found.entry)
}

/** With a gap, the agent loads the small files in several reloads. */
async function declareMany(disk: Disk, step: StepOf<'declare-many'>, wait: Wait): Promise<void> {
  const { count, port, inOneFile, gap } = step
  const services = Array.from({ length: count }, (_, index) => ({ id: `m${index}`, name: 'db', port, checks: [] }))
  if (inOneFile) save(disk, step, 'm0.json', services)
  for (const [index, service] of inOneFile ? [] : services.entries()) {
    save(disk, step, `${service.id}.json`, [service])
    if (gap > 0 && index % 20 === 19) await wait(gap)
  }
}

/** Changes the option of a standalone check, or of the first check of a service. */
function withOption(entry: ServiceSpec | StandaloneSpec, option: Option | undefined): Entry {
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
