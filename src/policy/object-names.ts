const nameForm = /^[\w-]+$/
const policyNameForm = /^[\w-]+(?:\/[\w-]*)?$/

/** In characters. */
const maxNameLength = { 'Policy': 128, 'Role': 256, 'Auth Method': 128 } as const

/** ACL object types that are referenced by name, spelled as in error messages. */
export type NamedObject = keyof typeof maxNameLength

export const isAclName = (kind: NamedObject, name: string): boolean =>
  name.length <= maxNameLength[kind] && (kind === 'Policy' ? policyNameForm : nameForm).test(name)

/** Whether a policy name is reserved for built-in policies. */
export const isBuiltinName = (name: string): boolean => name.toLowerCase().startsWith('builtin/')
