/** A permission as test tables write it: `service:read web`, `operator:write`, or `key:write app/*` for a prefix. */
interface Permission {
  readonly resource: string
  readonly access: string
  readonly name: string | undefined
}

const parsePermission = (text: string): Permission => {
  const [what = '', ...rest] = text.split(' ')
  const [resource = '', access = ''] = what.split(':')
  return { resource, access, name: rest.length === 0 ? undefined : rest.join(' ') }
}

function rule({ resource, access, name }: Permission): string {
  if (name === undefined) return `${resource} = "${access}"`
  const [word, text] = name.endsWith('*') ? [`${resource}_prefix`, name.slice(0, -1)] : [resource, name]
  return `${word} ${JSON.stringify(text)} { policy = "${access}" }`
}

/** Splits alternatives such as `query:read geo|acl:write`. */
const alternativesOf = (permission: string): readonly Permission[] => permission.split('|').map(parsePermission)

/** Returns rules that grant only these permissions, using the first alternative of each. */
export const only = (permissions: readonly string[]): string =>
  permissions.flatMap(permission => alternativesOf(permission).slice(0, 1).map(rule)).join('\n')

const unnamed = ['acl', 'keyring', 'operator']
const named = ['agent', 'event', 'key', 'node', 'query', 'service', 'session']

/** Returns rules that grant everything except this permission, which is lowered by one access level. */
export function allBut(permission: string): string {
  const alternatives = alternativesOf(permission)
  return [
    ...unnamed.filter(one => !alternatives.some(({ resource }) => resource === one)).map(one => `${one} = "write"`),
    ...named.map(one => `${one}_prefix "" { policy = "write" }`),
    ...alternatives.map(alternative =>
      rule({ ...alternative, access: alternative.access === 'write' ? 'read' : 'deny' }),
    ),
  ].join('\n')
}
