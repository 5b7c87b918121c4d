/**
 * The edits of which commits consist. An edit need not check its effect: the caller draws again if a harmless edit does
 * harm, or a harmful edit does none.
 */
import { fileNames, NoChoice, type Draft } from './draft.js'
import {
  agentServices,
  aliasTarget,
  checkId,
  closedPort,
  hasFleetFile,
  hostsOf,
  isRole,
  networkKinds,
  ofType,
  pathOf,
  permanentHosts,
  placeholderOf,
  portsOf,
  restartSetting,
  roles,
  server,
  type Check,
  type Definition,
  type Repository,
  type Service,
  type Template,
} from './repository.js'

type Edit = (draft: Draft) => unknown

const onAgent = (service: Service): boolean => service.isExternal !== true
const isExternal = (service: Service): boolean => !onAgent(service)
const isTtl = (check: Check): boolean => check.kind === 'ttl'
const isTagCheck = (check: Check): boolean => check.target === 'primary'
const hasTagCheck = (service: Service): boolean => service.tagCheck !== undefined
const hasTags = (service: Service): boolean => service.tags.length > 0
const hasRoom = (service: Service): boolean => onAgent(service) && service.checks.length < 3
const hasHostDirectory = (service: Service): boolean => onAgent(service) && service.directory !== 'common'

/** Gives a TTL check its ID explicitly, so that the new check does not renumber it. */
function addCheck(draft: Draft, check: Check, services = draft.services(hasRoom)): void {
  const isFirst = draft.choices.chance(0.3)
  for (const service of services) {
    for (const ttl of service.checks.filter(isTtl)) ttl.id ??= ttl.reportedId ?? checkId(service, ttl)
    service.checks.splice(isFirst ? 0 : service.checks.length, 0, structuredClone(check))
  }
}

function renumberTtl(draft: Draft, added: Check): void {
  for (const { checks } of draft.services(({ checks }) => checks.some(isTtl))) checks.push(structuredClone(added))
}

function newTtlCheck(draft: Draft): Check {
  const id = `heartbeat-${draft.choices.serial()}`
  return { ...draft.ttlCheck(id), id, options: { status: 'passing' } }
}

function assign<Target extends object>(targets: readonly Target[], change: Partial<Target>): void {
  for (const target of targets) Object.assign(target, structuredClone(change))
}

function freeHost(draft: Draft, { name }: Service) {
  const used = draft.definitions
    .filter(one => one.name === name)
    .flatMap(one => hostsOf(one.directory, draft.definitions))
  return draft.choices.pick(permanentHosts.filter(host => !used.includes(host)))
}

function changeSetting(draft: Draft, name: string): void {
  const version = draft.choices.serial()
  const copies = ofType(draft.definitions, 'settings').filter(one => one.name === name)
  if (copies.length > 0) assign(copies, { version })
  else draft.add({ type: 'settings', name, directory: draft.location().directory, file: `${name}.json5`, version })
}

/** Adds a definition, or removes it if it exists. */
function toggle(draft: Draft, definition: Definition): void {
  const existing = draft.definitions.filter(({ name }) => name === definition.name)
  if (existing.length > 0) draft.remove(existing)
  else draft.definitions.push(definition)
}

function breakScript(draft: Draft, accepts: (check: Check) => boolean): void {
  assign(draft.scripts(accepts), { defect: 'typo' })
}

export const harmlessEdits = {
  'add a service': draft => draft.add(draft.newService()),
  'remove a service': draft => {
    if (new Set(ofType(draft.definitions, 'service').map(({ name }) => name)).size < 6) throw new NoChoice()
    draft.remove(draft.services())
  },
  'remove an instance': draft => {
    const copies = draft.copies('service', hasHostDirectory)
    if (copies.length < 2) throw new NoChoice()
    draft.remove([draft.choices.pick(copies)])
  },
  'misspell a service': draft => {
    const name = draft.unusedName(agentServices)
    const copies = draft.copies('service', onAgent)
    assign(copies, { name, port: portsOf(name)[0] })
    // The name also selects the application, and two applications must not report to one check.
    const serial = draft.choices.serial()
    for (const [at, check] of copies.flatMap(({ checks }) => [...checks.filter(isTtl).entries()]))
      assign([check], { id: `heartbeat-${serial}-${at}`, reportedId: `heartbeat-${serial}-${at}` })
  },
  'misspell a tag': draft => {
    for (const service of draft.services(hasTags)) service.tags = service.tags.map(tag => `${tag.slice(1)}${tag[0]}`)
  },
  'move a tag to another machine': draft => {
    const copies = draft.copies('service', hasHostDirectory)
    const owner = draft.choices.pick(copies.filter(({ tags }) => !tags.includes('main')))
    for (const service of copies)
      service.tags = service === owner ? [...service.tags, 'main'] : service.tags.filter(tag => tag !== 'main')
  },
  'add an instance': draft => {
    const service = draft.choices.pick(draft.services(hasHostDirectory))
    draft.definitions.push({ ...structuredClone(service), directory: freeHost(draft, service) })
  },
  'move a service to another machine': draft => {
    const service = draft.choices.pick(draft.services(hasHostDirectory))
    service.directory = freeHost(draft, service)
  },
  'move a service into or out of common': draft => {
    const copies = draft.copies('service', onAgent)
    const service = draft.choices.pick(copies)
    const omitted = draft.choices.pick([...permanentHosts, undefined])
    const directories =
      service.directory === 'common' ? permanentHosts.filter(host => host !== omitted) : ['common' as const]
    draft.remove(copies)
    draft.definitions.push(...directories.map(directory => ({ ...structuredClone(service), directory })))
  },
  'move a definition to another file': draft => {
    const type = draft.choices.pick(['service', 'service', 'node check', 'template', 'watch', 'key'])
    assign(draft.copies(type), { file: draft.choices.pick(fileNames) })
  },
  'change the port of a service': draft => {
    for (const service of draft.services()) service.port = draft.choices.pick(portsOf(service.name))
  },
  'change the tags of a service': draft => {
    assign(draft.services(), { tags: ['blue', 'v2'].filter(() => draft.choices.chance(0.5)) })
  },
  'add a check': draft => {
    addCheck(draft, draft.polledCheck())
  },
  'add a daily check': draft => {
    addCheck(draft, { ...draft.polledCheck('stable'), options: { interval: '24h', status: 'passing' } })
  },
  'add an alias': draft => {
    addCheck(draft, draft.check('alias'))
  },
  'add a TTL check': draft => {
    addCheck(draft, newTtlCheck(draft))
  },
  'renumber a TTL check': draft => {
    renumberTtl(draft, draft.polledCheck())
  },
  'add an advisory check that fails': draft => {
    addCheck(draft, { ...draft.polledCheck(), isBroken: true, options: { interval: '2s', advisory: true } })
  },
  'edit a check': draft => {
    const change = draft.choices.pick([{ timeout: `${10 + (draft.choices.serial() % 50)}s` }, { notes: 'Edited.' }])
    for (const check of draft.checks(({ options }) => 'notes' in change || 'interval' in options))
      check.options = { ...check.options, ...change }
  },
  'remove a check': draft => {
    const services = draft.services(({ checks }) => checks.length > 1)
    const removed = draft.checks(() => true, services)
    for (const service of services) service.checks = service.checks.filter(check => !removed.includes(check))
  },
  'replace a check': draft => {
    assign(
      draft.services(service => onAgent(service) && service.checks.length === 1),
      { checks: [draft.polledCheck('application')] },
    )
  },
  'edit a script': draft => {
    assign(
      draft.scripts(() => true),
      { version: draft.choices.serial() },
    )
  },
  'add or replace a tag check': draft => {
    assign(draft.services(onAgent), { tagCheck: draft.check(draft.choices.pick(['http', 'script']), 'primary') })
  },
  'remove a tag check': draft => {
    assign(draft.services(hasTagCheck), { tagCheck: undefined })
  },
  'add a node check': draft => draft.add(draft.newNodeCheck()),
  'add a template': draft => draft.add(draft.newTemplate()),
  'add a template with its key': draft => {
    const key = draft.newKey()
    draft.definitions.push(key)
    draft.add(draft.newTemplate(key.name))
  },
  'add a watch': draft => draft.add(draft.newWatch()),
  'edit a template or a watch': draft => {
    assign(draft.copies(draft.choices.pick(['template', 'watch'])), { version: draft.choices.serial() })
  },
  'remove a node check, template, watch or key': draft => {
    draft.remove(draft.copies(draft.choices.pick(['node check', 'template', 'watch', 'key'])))
  },
  'add a key': draft => draft.definitions.push(draft.newKey()),
  'change a key': draft => {
    assign(draft.copies('key'), { value: String(draft.choices.serial()) })
  },
  'add an external service': draft => draft.definitions.push(draft.newExternalService()),
  'add a check to an external service': draft => {
    const check = draft.check(draft.choices.pick(networkKinds))
    const services = draft.services(service => isExternal(service) && service.checks.length < 3)
    addCheck(draft, { ...check, options: { ...check.options, status: 'passing' } }, services)
  },
  'change a setting': draft => {
    changeSetting(draft, draft.choices.pick(['node-meta', 'dns-ttl']))
  },
  'change a setting that needs a restart': draft => {
    changeSetting(draft, restartSetting)
  },
  'remove a setting': draft => {
    draft.remove(draft.copies('settings'))
  },
  'delete a config file': draft => {
    const { directory, file } = draft.choices.pick(draft.copies(draft.choices.pick(['service', 'template', 'watch'])))
    const removed = draft.definitions.filter(one => one.directory === directory && one.file === file)
    if (removed.some(({ name }) => name === aliasTarget)) throw new NoChoice()
    draft.remove(removed)
  },
  'add a document': draft => draft.add(draft.newDocument()),
  'edit a document': draft => {
    assign(draft.copies('document'), { version: draft.choices.serial() })
  },
  'change the mode of a document': draft => {
    for (const document of draft.copies('document')) document.isExecutable = !document.isExecutable
  },
  'remove a document': draft => {
    draft.remove(draft.copies('document'))
  },
  'add or remove a placeholder': draft => {
    toggle(draft, placeholderOf(draft.choices.pick(permanentHosts)))
  },
  'empty the directory of a host': draft => {
    const host = draft.choices.pick(['client1', 'client2'])
    draft.remove(draft.definitions.filter(({ directory }) => directory === host))
  },
  'add or remove a link': draft => {
    const { directory, file } = draft.choices.pick(ofType(draft.definitions, 'service'))
    const own = `${pathOf(directory)}/${isRole(directory) ? `${directory}-` : ''}${file}`
    const path = draft.choices.pick([own, own, pathOf(directory), 'common/scripts'])
    toggle(draft, { type: 'link', name: `link ${path}`, directory: 'common', file: '', path })
  },
  'add deploy.json5, or change its roles': draft => {
    draft.remove(ofType(draft.definitions, 'fleet file'))
    draft.definitions.push(draft.newFleetFile())
  },
  'replace the roles by copies': draft => {
    const { definitions } = draft
    if (!hasFleetFile(definitions) || draft.choices.chance(0.5)) throw new NoChoice()
    draft.definitions = definitions.flatMap(one => {
      if (one.type === 'fleet file') return []
      if (!isRole(one.directory)) return [one]
      const members = permanentHosts.filter(host => hostsOf(one.directory, definitions).includes(host))
      return members.map(directory => ({ ...structuredClone(one), directory }))
    })
  },
  'move a definition into a role': draft => {
    const copies = draft.copies(draft.choices.pick(['service', 'service', 'node check', 'template', 'watch']))
    const moved = draft.choices.pick(copies.filter(one => one.type !== 'service' || onAgent(one)))
    draft.remove(copies)
    draft.definitions.push({ ...moved, directory: draft.choices.pick(roles) })
  },
} satisfies Record<string, Edit>

/** What an operator also does on a machine. */
export const handEdits: readonly (keyof typeof harmlessEdits)[] = [
  'add a service',
  'add a node check',
  'add a document',
  'change the port of a service',
  'edit a check',
  'edit a script',
  'edit a template or a watch',
  'edit a document',
  'change a setting',
  'change the mode of a document',
  'remove a document',
  'delete a config file',
]

const templateDefect = (draft: Draft, { hasCheck }: Template): NonNullable<Template['defect']> =>
  draft.choices.pick(['failing command', 'missing key', hasCheck ? 'rejected output' : 'syntax error'])

export const harmfulEdits = {
  'add a service whose check fails': draft =>
    draft.add({ ...draft.newService(), checks: [{ ...draft.polledCheck(), isBroken: true }] }),
  'add a check that fails': draft => {
    addCheck(draft, { ...draft.polledCheck(), isBroken: true })
  },
  'break a check': draft => {
    assign(
      draft.checks(check => !isTtl(check)),
      { isBroken: true },
    )
  },
  'break a script': draft => {
    breakScript(draft, check => !isTagCheck(check))
  },
  'make a script unusable': draft => {
    assign(
      draft.scripts(() => true),
      { defect: draft.choices.pick(['no executable bit', 'no executable bit', 'CRLF', 'no file']) },
    )
  },
  'give a service a wrong port': draft => {
    assign(draft.services(onAgent), { port: closedPort })
  },
  'renumber a TTL check with a second one': draft => {
    renumberTtl(draft, newTtlCheck(draft))
  },
  'rename a TTL check': draft => {
    const services = draft.services(({ checks }) => checks.some(isTtl))
    for (const { name, checks } of services) assign(checks.filter(isTtl).slice(0, 1), { id: `${name}-alive` })
  },
  'change the ID that an alias refers to': draft => {
    assign(
      ofType(draft.definitions, 'service').filter(({ name }) => name === aliasTarget),
      { id: 'sshd' },
    )
  },
  'break a tag check': draft => {
    assign(
      draft.copies('service', hasTagCheck).flatMap(({ tagCheck }) => tagCheck ?? []),
      { isBroken: true },
    )
  },
  'break the script of a tag check': draft => {
    breakScript(draft, isTagCheck)
  },
  'add a node check that fails': draft => {
    const nodeCheck = draft.newNodeCheck()
    draft.add({ ...nodeCheck, check: { ...nodeCheck.check, isBroken: true } })
  },
  'add a template that fails': draft => {
    const template = draft.newTemplate()
    draft.add({ ...template, defect: templateDefect(draft, template) })
  },
  'break a template': draft => {
    const copies = draft.copies('template')
    // The new version changes the output, without which the command would not run.
    assign(copies, { defect: templateDefect(draft, draft.choices.pick(copies)), version: draft.choices.serial() })
  },
  'give a key a value that a template rejects': draft => {
    assign(draft.copies('key'), { value: 'ten' })
  },
  'remove a key that a template reads': draft => {
    draft.remove(draft.copies('key'))
  },
  'add a watch that fails': draft =>
    draft.add({ ...draft.newWatch(), defect: draft.choices.pick(['missing handler', 'failing handler']) }),
  'break a watch': draft => {
    assign(draft.copies('watch'), { defect: draft.choices.pick(['missing handler', 'failing handler']) })
  },
  'give an external service a wrong port': draft => {
    assign(draft.services(isExternal), { port: closedPort })
  },
  'add a bad file': draft => {
    const defect = draft.choices.pick([
      'invalid',
      'dangling link',
      'path of a common file',
      'conflicts with a local file',
    ])
    const location = draft.location()
    if (defect === 'path of a common file' && !isRole(location.directory)) throw new NoChoice()
    draft.add({ type: 'bad file', name: defect, ...location, defect })
  },
} satisfies Record<string, Edit>

/** The first commit, to which almost every edit applies. */
export function firstRepository(draft: Draft): Repository {
  const service = (name: string, directory: Service['directory'], checks: Check[]): Service => {
    return { type: 'service', name, directory, file: 'a.json5', port: portsOf(name)[0], tags: [], checks }
  }
  const db = {
    ...service('db', 'client1', [draft.check('tcp')]),
    tagCheck: draft.check(draft.choices.pick(['http', 'script']), 'primary'),
  }
  const worker = service('worker', 'client2', [draft.ttlCheck('service:worker')])
  const key = draft.newKey()
  const withRoles = [draft.newFleetFile(), { ...worker, directory: 'back' } as const]
  const withoutRoles = [worker, { ...structuredClone(worker), directory: server } as const]
  return [
    service(aliasTarget, 'common', [draft.check('tcp')]),
    { ...service('web', 'common', [draft.check('http'), draft.check('script', 'stable')]), tags: ['blue'] },
    { ...db, tags: ['main'] },
    { ...structuredClone(db), directory: 'client2' },
    ...(draft.choices.chance(0.6) ? withRoles : withoutRoles),
    service('cart', 'client1', [draft.check('script'), draft.check('alias')]),
    draft.newExternalService(),
    key,
    { ...draft.newTemplate(key.name), hasSource: false, hasCheck: true, hasWait: true },
    draft.newWatch(),
    draft.newDocument(),
  ]
}
