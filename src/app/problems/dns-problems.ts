import type { DnsServer } from '../../dns/index.js'
import type { Problem } from '../../lib/problem.js'
import type { ProblemSource } from './problem-list.js'
import { readAll } from '../../model/acl/read-permissions.js'

/** The services that DNS currently answers with unhealthy instances, because of `dns_config.serve_critical`. */
export const dnsProblems =
  (dns: Pick<DnsServer, 'criticalAnswers'>): ProblemSource =>
  ({ authorizer }) => {
    const problems = new Map<string, Problem>()
    for (const { instances, datacenter } of dns.criticalAnswers()) {
      // A token's permissions in another datacenter are unknown here. Services there are shown only to a token with
      // acl:write, which could grant itself any permission.
      if (datacenter !== '' && !authorizer.allows('acl', 'write')) continue
      const readable = instances.find(
        ({ node, service }) =>
          authorizer.allows('service', 'read', service.name) && authorizer.allows('node', 'read', node.node),
      )
      if (readable === undefined) continue
      const { name } = readable.service
      const subject = datacenter === '' ? name : `${name}.service.${datacenter}`
      problems.set(subject, {
        code: 'dns-serving-critical',
        subject,
        cause: `a lookup of ${subject} finds too few healthy instances, so DNS answers with instances whose checks fail`,
        remedy: `repair the service or its checks; "muster explain ${subject}" shows them`,
        visibility: () => ({
          requires: [
            { resource: 'service', name },
            { resource: 'node', name: readable.node.node },
            ...(datacenter === '' ? [] : [readAll('secrets')]),
          ],
        }),
      })
    }
    return [...problems.values()]
  }
