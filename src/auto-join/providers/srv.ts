import { Resolver } from 'node:dns/promises'
import { hostPort } from '../../lib/net/host-port.js'
import { invalid, type AutoJoinProvider } from '../provider.js'

export const srv: AutoJoinProvider<'service' | 'domain' | 'proto'> = {
  name: 'srv',
  keys: ['service', 'domain', 'proto'],
  prepare({ service, domain, proto = 'tcp' }) {
    if (service === undefined || domain === undefined) throw invalid('provider=srv requires service and domain')
    return async ({ signal }) => {
      const resolver = new Resolver({ timeout: 2000, tries: 2 })
      const cancel = resolver.cancel.bind(resolver)
      signal.addEventListener('abort', cancel)
      try {
        const records = await resolver.resolveSrv(`_${service}._${proto}.${domain}`)
        // The target "." means that the service is not offered.
        return records.filter(({ name }) => name !== '').map(({ name, port }) => hostPort(name, port))
      } finally {
        signal.removeEventListener('abort', cancel)
      }
    }
  },
}
