import { quote } from '../read/key-diagnostic.js'
import { unusableValue } from '../read/unusable-value.js'
import type { SettingsReader } from './settings-reader.js'

/**
 * Rejects a key that is a DNS name, such as `web.service.consul`. A lookup names its service in one label, so such
 * a key never matches. Returns whether it did.
 */
export function reportDnsName(reader: SettingsReader, setting: string, name: string, domain: string): boolean {
  if (!name.includes('.')) return false
  const service = serviceIn(name.toLowerCase(), domain)
  reader.report(`${setting}.${name}`, {
    code: unusableValue,
    message: `${quote(name)} in ${quote(setting)} matches no lookup: a key is a service's name without a tag or a domain`,
    hint: service === undefined ? 'write the name of a service, such as "web"' : `write ${quote(service)}`,
  })
  return true
}

/** Undefined if the name is that of a node or a prepared query. */
function serviceIn(name: string, domain: string): string | undefined {
  const labels = `${name.replace(/\.\*?$/, '')}.`
    .replace(`.${domain.replace(/\.$/, '')}.`, '.')
    .split('.')
    .slice(0, -1)
  const keyword = labels.findLastIndex((label, at) => at > 0 && ['service', 'query', 'node'].includes(label))
  if (keyword > 0 && labels[keyword] !== 'service') return undefined
  const subject = keyword > 0 ? labels.slice(0, keyword) : labels
  // RFC 2782 puts the service first.
  const service = subject[0]?.startsWith('_') === true ? subject[0].slice(1) : subject.at(-1)
  return service === '' ? undefined : service
}
