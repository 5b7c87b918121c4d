import type {
  LinkJson,
  ServiceIdentityJson,
  NodeIdentityJson,
  TemplatedPolicyJson,
  LinksJson,
} from '../../model/api/acl.js'
import { readNodeIdentity, readServiceIdentity } from '../../policy/index.js'
import { errorMessage } from '../../lib/errors.js'
import { flagValue, stringFlag, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import { SyntaxProblemError } from '../../lib/syntax/syntax-problem.js'
import { LineMap } from '../../lib/syntax/line-map.js'
import { parseHclItems, type HclItem, type HclValue } from '../../lib/hcl/parser.js'
import type { ApiClient } from '../api/client.js'
import { readDataText } from '../input/data-argument.js'
import type { Io } from '../output/io.js'
import { resolveId } from './api.js'
import { aclCommandError } from './command-errors.js'

/** Policies, roles and identities specified by flags. */
export type FlagLinks = { readonly [List in keyof LinksJson]-?: NonNullable<LinksJson[List]> }

/** The keys of {@link FlagLinks}. */
export const linkLists = [
  'Policies',
  'Roles',
  'ServiceIdentities',
  'NodeIdentities',
  'TemplatedPolicies',
] as const satisfies readonly (keyof FlagLinks)[]

const repeatableFlag = (name: string, placeholder: string, help: string): FlagSpec =>
  stringFlag(name, placeholder, `${help}; may be given more than once`, { repeatable: true })

/** An empty prefix would select the only policy or role that exists. */
const idLinkFlag = (noun: string): FlagSpec => ({
  ...repeatableFlag(`${noun}-id`, 'ID', `ID of a ${noun}, or a unique prefix`),
  rejectsEmpty: true,
})

/** Policy and identity flags, shared by tokens and roles. */
export const grantFlags: readonly FlagSpec[] = [
  idLinkFlag('policy'),
  repeatableFlag('policy-name', 'NAME', 'name of a policy'),
  repeatableFlag('service-identity', 'NAME[:DC,DC]', 'service identity, optionally limited to some datacenters'),
  repeatableFlag('node-identity', 'NAME:DC', 'node identity, for the agent on that node'),
  stringFlag('templated-policy', 'NAME', 'name of a policy template, e.g. builtin/dns; set its variables with -var'),
  repeatableFlag('var', 'NAME:VALUE', 'variable for -templated-policy, e.g. name:web'),
  stringFlag(
    'templated-policy-file',
    'FILE',
    'file with templated policies, e.g. TemplatedPolicy "builtin/service" { Name = "web" }',
  ),
]

/** The flags with which an update adds to the templated policies, or replaces only them. */
export const templateUpdateFlags: readonly FlagSpec[] = grantFlags
  .filter(({ name }) => name.startsWith('templated-policy'))
  .flatMap(flag => [
    { ...flag, name: `append-${flag.name}`, help: `like -${flag.name}, added to the existing templated policies` },
    { ...flag, name: `replace-${flag.name}`, help: `like -${flag.name}, in place of the existing templated policies` },
  ])

/** Role flags, for tokens only. */
export const roleFlags: readonly FlagSpec[] = [
  idLinkFlag('role'),
  repeatableFlag('role-name', 'NAME', 'name of a role'),
]

/** Reads the link flags. With a `prefix`, reads the prefixed variants instead, such as `append-policy-id`. */
export async function linksFromFlags(client: ApiClient, flags: ParsedFlags, io: Io, prefix = ''): Promise<FlagLinks> {
  const all = (name: string): readonly string[] => flags.values.get(prefix + name) ?? []
  const links = async (kind: 'policy' | 'role'): Promise<readonly LinkJson[]> => [
    ...(await Promise.all(all(`${kind}-id`).map(async id => ({ ID: await resolveId(client, kind, id) })))),
    ...all(`${kind}-name`).map(Name => ({ Name })),
  ]
  return {
    Policies: await links('policy'),
    Roles: await links('role'),
    ServiceIdentities: all('service-identity').map(serviceIdentity),
    NodeIdentities: all('node-identity').map(nodeIdentity),
    TemplatedPolicies: await templatedPolicies(flags, io, prefix),
  }
}

export const hasNoLinks = (links: FlagLinks): boolean => linkLists.every(list => links[list].length === 0)

function serviceIdentity(text: string): ServiceIdentityJson {
  const parsed = readServiceIdentity(text)
  if (parsed === undefined)
    throw aclCommandError(
      `Malformed -service-identity argument: ${JSON.stringify(text)}`,
      'write NAME, or NAME:DATACENTER,DATACENTER',
    )
  const { service: ServiceName, datacenters: Datacenters } = parsed
  return Datacenters.length === 0 ? { ServiceName } : { ServiceName, Datacenters }
}

function nodeIdentity(text: string): NodeIdentityJson {
  const parsed = readNodeIdentity(text)
  if (parsed === undefined)
    throw aclCommandError(`Malformed -node-identity argument: ${JSON.stringify(text)}`, 'write NAME:DATACENTER')
  return { NodeName: parsed.node, Datacenter: parsed.datacenter }
}

/** Reads the templated policy flags with a prefix. `-var` applies to all of them. */
export async function templatedPolicies(
  flags: ParsedFlags,
  io: Io,
  prefix: string,
): Promise<readonly TemplatedPolicyJson[]> {
  const template = flagValue(flags, `${prefix}templated-policy`)
  const file = flagValue(flags, `${prefix}templated-policy-file`)
  if (template !== undefined && file !== undefined)
    throw aclCommandError(
      'Cannot combine the use of templated-policy flag with templated-policy-file. Use one or the other.',
    )
  const variables = flags.values.get('var') ?? []
  if (variables.length > 0 && !['', 'append-', 'replace-'].some(one => flags.values.has(`${one}templated-policy`)))
    throw aclCommandError('Cannot specify variables without the templated-policy flag')
  if (file !== undefined) return fromFile(await readDataText(`@${file}`, io), file)
  return template === undefined ? [] : [{ TemplateName: template, ...variablesOf(variables) }]
}

function variablesOf(texts: readonly string[]): Pick<TemplatedPolicyJson, 'TemplateVariables'> {
  const [first, ...more] = texts
  if (first === undefined) return {}
  const [name = '', value = ''] = first.split(':')
  if (more.length > 0 || name.toLowerCase() !== 'name' || value === '')
    throw aclCommandError(`Malformed -var argument: ${JSON.stringify(texts.join(' '))}`, 'write -var name:VALUE')
  return { TemplateVariables: { Name: value } }
}

function fromFile(text: string, file: string): readonly TemplatedPolicyJson[] {
  let items: readonly HclItem[]
  try {
    items = parseHclItems(text, new LineMap(text))
  } catch (error) {
    const position = error instanceof SyntaxProblemError ? `:${new LineMap(text).label(error.problem.at)}` : ''
    throw aclCommandError(`${file}${position} cannot be read: ${errorMessage(error)}`)
  }
  const syntaxHint = 'write TemplatedPolicy "builtin/service" { Name = "web" }'
  return items.map(({ key, labels, value }) => {
    const [label] = labels
    if (key.text !== 'TemplatedPolicy' || label === undefined || value.type !== 'object')
      throw aclCommandError(`${file}: "${key.text}" is not a valid TemplatedPolicy block`, syntaxHint)
    const field = (name: string): HclValue | undefined => value.items.find(item => item.key.text === name)?.value
    const name = field('Name')
    const datacenters = field('Datacenters')
    return {
      TemplateName: label.text,
      ...(name?.type === 'string' && { TemplateVariables: { Name: name.value } }),
      ...(datacenters?.type === 'list' && {
        Datacenters: datacenters.elements.flatMap(one => (one.type === 'string' ? [one.value] : [])),
      }),
    }
  })
}
