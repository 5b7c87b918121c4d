/**
 * How a field is edited: one line, multiline text, JSON, a choice, or comma-separated names. The API represents the
 * last as a list of objects with the name in the field `names`.
 */
export type FieldForm = 'line' | 'text' | 'json' | { readonly oneOf: readonly string[] } | { readonly names: string }

export interface AclKind {
  /** Its route segment, and its key in the UI strings. */
  readonly tab: 'tokens' | 'policies' | 'roles' | 'methods' | 'rules'
  readonly listPath: string
  /** The API path for reading, writing and deleting one object by ID. */
  readonly itemPath: string
  readonly id: string
  /** Fields shown in lists. The first non-empty one is the title. */
  readonly titles: readonly string[]
  readonly fields: Readonly<Record<string, FieldForm>>
  /** Fields that can be set only on creation. */
  readonly createOnly?: readonly string[]
}

const grants = { Policies: { names: 'Name' }, ServiceIdentities: { names: 'ServiceName' } } as const

export const aclKinds: readonly AclKind[] = [
  {
    tab: 'tokens',
    listPath: '/v1/acl/tokens',
    itemPath: '/v1/acl/token',
    id: 'AccessorID',
    titles: ['Description', 'AccessorID'],
    fields: { Description: 'line', Roles: { names: 'Name' }, ...grants, ExpirationTTL: 'line' },
    createOnly: ['ExpirationTTL'],
  },
  {
    tab: 'policies',
    listPath: '/v1/acl/policies',
    itemPath: '/v1/acl/policy',
    id: 'ID',
    titles: ['Name', 'Description'],
    fields: { Name: 'line', Description: 'line', Rules: 'text' },
  },
  {
    tab: 'roles',
    listPath: '/v1/acl/roles',
    itemPath: '/v1/acl/role',
    id: 'ID',
    titles: ['Name', 'Description'],
    fields: { Name: 'line', Description: 'line', ...grants },
  },
  {
    tab: 'methods',
    listPath: '/v1/acl/auth-methods',
    itemPath: '/v1/acl/auth-method',
    id: 'Name',
    titles: ['Name', 'Type', 'Description'],
    fields: { Name: 'line', Type: { oneOf: ['jwt', 'kubernetes'] }, Description: 'line', Config: 'json' },
    createOnly: ['Name', 'Type'],
  },
  {
    tab: 'rules',
    listPath: '/v1/acl/binding-rules',
    itemPath: '/v1/acl/binding-rule',
    id: 'ID',
    titles: ['AuthMethod', 'BindType', 'BindName', 'Selector', 'Description'],
    fields: {
      AuthMethod: 'line',
      Description: 'line',
      Selector: 'line',
      BindType: { oneOf: ['service', 'node', 'role', 'policy', 'templated-policy'] },
      BindName: 'line',
      BindVars: 'json',
    },
    createOnly: ['AuthMethod'],
  },
]

export type AclObject = Readonly<Record<string, unknown>>

const isObject = (value: unknown): value is AclObject => typeof value === 'object' && value !== null

/** Returns a field if it is a string, otherwise ''. */
export const textIn = (object: AclObject, name: string): string => {
  const value = object[name]
  return typeof value === 'string' ? value : ''
}

export const objectsIn = (value: unknown): readonly AclObject[] => (Array.isArray(value) ? value.filter(isObject) : [])

export const titleOf = ({ titles, id }: AclKind, object: AclObject): string =>
  [...titles, id].map(name => textIn(object, name)).find(text => text !== '') ?? ''

/** Returns the value of the parameter `cas` that requires the object to be unchanged, or absent if it is empty. */
export const versionOf = (object: AclObject): string =>
  textIn(object, 'Hash') || String(typeof object.ModifyIndex === 'number' ? object.ModifyIndex : 0)

/** Formats a field for its input. */
export function formatField(object: AclObject, name: string, form: FieldForm): string {
  if (form === 'json') return object[name] === undefined ? '' : JSON.stringify(object[name], null, 2)
  if (typeof form === 'string') return textIn(object, name)
  if ('oneOf' in form) return textIn(object, name) || (form.oneOf[0] ?? '')
  return objectsIn(object[name])
    .map(entry => textIn(entry, form.names))
    .join(', ')
}

/**
 * Parses a field's input. List entries that remain keep all their properties.
 * @throws SyntaxError for invalid JSON
 */
export function readField(text: string, form: FieldForm, before: unknown): unknown {
  if (form === 'json') return text.trim() === '' ? {} : (JSON.parse(text) as unknown)
  if (typeof form === 'string' || 'oneOf' in form) return text
  return text
    .split(',')
    .map(name => name.trim())
    .filter(name => name !== '')
    .map(name => objectsIn(before).find(entry => entry[form.names] === name) ?? { [form.names]: name })
}
