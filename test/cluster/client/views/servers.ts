import type { Test } from 'tap'
import { Catalog, register } from '../../../../src/catalog/index.js'
import {
  registerAgeHandler,
  ViewHub,
  Views,
  type ViewHubOptions,
  type ViewsOptions,
} from '../../../../src/cluster/index.js'
import type { RpcServer } from '../../../../src/cluster/rpc/index.js'
import { openMemoryStore } from '../../../../src/store/index.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { MemoryNetwork } from '../../../support/memory-rpc.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { testSelector } from '../../../support/selector.js'
import { pass } from '../../membership/samples.js'

/** Servers `a` and `b` with a catalog each, on a fake clock and network. The test makes them lag or lose the quorum. */
export async function viewServers(t: Test, hubOptions: Partial<ViewHubOptions> = {}) {
  const clock = new FakeClock()
  const network = new MemoryNetwork(clock)
  const open = async (host: string) => {
    const catalog = await Catalog.open({ store: openMemoryStore({ clock }), clock })
    t.teardown(() => {
      catalog.close()
    })
    const state: { staleSince?: number | undefined } = {}
    const age = (): number => clock.monotonic() - (state.staleSince ?? clock.monotonic())
    const rpc = network.open(`${host}:1`).server as RpcServer
    const hub = new ViewHub({ catalog, clock, age, ...hubOptions })
    hub.register(rpc)
    registerAgeHandler(rpc, age)
    const move = async (address: string): Promise<void> => {
      await Promise.all([
        catalog.execute(register({ node: 'n1', address, service: { name: 'db', port: 1 } })),
        pass(clock, 0),
      ])
    }
    await move('10.0.0.1')
    return { hub, state, move }
  }
  const a = await open('a')
  const b = await open('b')
  const { client: rpc } = network.open('client:1')
  const client = async (options: Partial<ViewsOptions> = {}, ranked = ['a:1', 'b:1']) => {
    const servers = testSelector(rpc, () => ranked, clock)
    servers.start()
    const views = new Views({ rpc, servers, clock, log: new RecordingLog(), ...options })
    const seen = await Catalog.open({ store: views.store, clock })
    t.teardown(() => {
      views.close()
      servers.close()
      seen.close()
    })
    /** Looks `db` up as DNS does. */
    const resolveDb = async (): Promise<string | undefined> => {
      const ready = views.ready('service', 'db')
      const [isAvailable] = await Promise.all([ready, ready === true || pass(clock, 4100)])
      return isAvailable ? seen.health.instances('db')[0]?.node.address : undefined
    }
    return { views, resolveDb }
  }
  return { clock, network, rpc, a, b, client }
}
