/** Longest name of an identity, in bytes. */
const maxNameBytes = 256

const identityName = /^[a-z0-9](?:[a-z0-9_-]*[a-z0-9])?$/

/**
 * Whether a service or node may be named in an identity. The name is interpolated into generated rules, so it must not
 * contain anything that could end a string literal.
 */
export const isIdentityName = (name: string): boolean => name.length <= maxNameBytes && identityName.test(name)
