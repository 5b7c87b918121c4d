// Looks up two services ten times a second at each name server. Resolvers derive their timeouts from such traffic.
//   node traffic-program.js ADDRESS...
import { Resolver } from 'node:dns/promises'

for (const address of process.argv.slice(2)) {
  const resolver = new Resolver({ timeout: 5000, tries: 1 })
  resolver.setServers([address])
  setInterval(() => {
    void Promise.allSettled([resolver.resolve4('web.service.consul'), resolver.resolve6('dual.service.consul')])
  }, 100)
}
