/** A permission as test tables write it: `service:read web`, `operator:write`, or `key:write app/*` for a prefix. */
interface Right {
  readonly resource: string
  readonly access: string
  readonly name: string | undefined
}

const readRight = (text: string): Right => {
  const [what = '', ...rest] = text.split(' ')
  const [resource = '', access = ''] = what.split(':')
  return { resource, access, name: rest.length === 0 ? undefined : rest.join(' ') }
}

function rule({ resource, access, name }: Right): string {
  if (name === undefined) return `${resource} = "${access}"`
  const [word, text] = name.endsWith('*') ? [`${resource}_prefix`, name.slice(0, -1)] : [resource, name]
  return `${word} ${JSON.stringify(text)} { policy = "${access}" }`
}

/** Splits alternatives such as `query:read geo|acl:write`. */
const waysTo = (right: string): readonly Right[] => right.split('|').map(readRight)

/** Returns rules that grant only these permissions, using the first alternative of each. */
export const only = (rights: readonly string[]): string =>
  rights.flatMap(right => waysTo(right).slice(0, 1).map(rule)).join('\n')

const whole = ['acl', 'keyring', 'operator']
const named = ['agent', 'event', 'key', 'node', 'query', 'service', 'session']

/** Returns rules that grant everything except this permission, which is lowered by one access level. */
export function allBut(right: string): string {
  const ways = waysTo(right)
  return [
    ...whole.filter(one => !ways.some(({ resource }) => resource === one)).map(one => `${one} = "write"`),
    ...named.map(one => `${one}_prefix "" { policy = "write" }`),
    ...ways.map(way => rule({ ...way, access: way.access === 'write' ? 'read' : 'deny' })),
  ].join('\n')
}
