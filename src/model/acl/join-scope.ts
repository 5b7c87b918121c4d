import { printable } from '../../lib/text/printable.js'

/** What a join token may enroll. */
export interface JoinScope {
  /** The only node name that it accepts, which may then be in use by a machine that has stopped; '' for any. */
  readonly node: string
  readonly nodePrefix: string
  /** The services that the machine's files may register; empty for all. */
  readonly services: readonly string[]
  /** Whether the machine's tokens are deleted when its member is reaped. */
  readonly ephemeral: boolean
  /** How many machines it enrolls; 0 for any number. */
  readonly uses: number
  /** Unix milliseconds. */
  readonly expirationTime?: number
}

const maxJoinServices = 64

/** Whether an enrollment may name this node or service. It becomes part of ACL rules, so it must not end a string. */
export const isEnrolledName = (name: string): boolean => /^[a-z0-9][\w.-]{0,252}$/i.test(name)

export const enrolledNameError = (what: string, name: string): string | undefined =>
  isEnrolledName(name)
    ? undefined
    : `${what} ${printable(JSON.stringify(name.slice(0, 100)))} must start with a letter or digit, and have at most 253 letters, digits, "-", "_" and "."`

export function joinScopeError({ node, nodePrefix, services, uses }: JoinScope): string | undefined {
  if (node !== '' && nodePrefix !== '') return 'a join token is for one node or for a prefix, not both'
  if (uses < 0) return `the number of uses must be at least 0, found ${uses}`
  if (services.length > maxJoinServices) return `a join token has at most ${maxJoinServices} services`
  return [
    node === '' ? undefined : enrolledNameError('the node name', node),
    nodePrefix === '' ? undefined : enrolledNameError('the node prefix', nodePrefix),
    ...services.map(service => enrolledNameError('the service name', service)),
  ].find(error => error !== undefined)
}
