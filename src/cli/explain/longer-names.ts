import type { ServiceJson } from '../../model/api/catalog.js'

type NamedService = Pick<ServiceJson, 'Service' | 'Tags' | 'Ports'>

/** DNS compares bytes, and a dot would start another label. */
const isLabel = (text: string): boolean => /^[ -~]{1,63}$/.test(text) && !text.includes('.')

/** Returns the names that select an instance by a tag or a port. */
export function longerNames({ Service, Tags, Ports = [] }: NamedService, domain: string): readonly string[] {
  // `_v1._web.service` would be read as the service `v1`.
  const tags = (Tags ?? []).filter(
    tag => tag.split('.').every(isLabel) && !(Service.startsWith('_') && /^_[^.]*$/.test(tag)),
  )
  const names = [
    ...tags.map(tag => `${tag}.${Service}.service`),
    ...Ports.flatMap(({ Name }) => [`${Service}.service.${Name}.port`, `_${Name}._tcp.${Service}.service`]),
  ]
  return [...new Set(names.map(name => `${name}.${domain}`.toLowerCase()))].filter(name => name.length <= 253)
}
