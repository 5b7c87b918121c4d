import { program } from '../test/support/agent-process.js'
import { Cluster, populate } from '../test/support/cluster.js'
import { measureFlapping } from './overload/flapping.js'
import { measureFloods } from './overload/floods.js'
import { measureLimitedRestart } from './overload/limited-restart.js'
import { commandOf } from './support/launch.js'
import { securedSettings } from './support/secured.js'

const parts = { floods: measureFloods, flapping: measureFlapping, restart: measureLimitedRestart }

/**
 * Overloads three servers and a client agent that use encryption and ACLs. OVERLOAD=REGEX selects parts by name, and
 * MUSTER_PROGRAM runs the muster.js of another build.
 */
export async function run(): Promise<void> {
  const { OVERLOAD: pattern = '' } = process.env
  const conf = { 'agent.json': { ...securedSettings, limits: { http_max_conns_per_client: 4096 } } }
  for (const [name, measure] of Object.entries(parts)) {
    if (!new RegExp(pattern).test(name)) continue
    const cluster = new Cluster()
    try {
      await populate(cluster, { servers: 3, clients: 1, conf, command: commandOf(program) })
      await measure(cluster)
    } finally {
      await cluster.close()
    }
  }
}
