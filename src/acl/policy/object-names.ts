const nameForm = /^[A-Za-z0-9_-]+$/

/** In characters. */
const maxNameLength = { 'Policy': 128, 'Role': 256, 'Auth Method': 128 } as const

/** ACL object types that are referenced by name, spelled as in error messages. */
export type NamedObject = keyof typeof maxNameLength

export const isAclName = (what: NamedObject, name: string): boolean =>
  name.length <= maxNameLength[what] && nameForm.test(name)
