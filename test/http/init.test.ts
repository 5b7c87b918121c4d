import t from 'tap'
import { agentInitRoutes } from '../../src/http/routes/agent/init.js'

void t.test("init accepts requests only from the agent's own machine", async t => {
  const [route] = agentInitRoutes({ init: { apply: async () => ({}) } } as never)
  const from = async (client: string, localAddress?: string) =>
    route?.PUT?.handler({ client, socket: localAddress && { localAddress, remoteAddress: client } } as never)
  await t.resolves(from('192.0.2.1', '192.0.2.1'))
  await t.rejects(from('192.0.2.2', '192.0.2.1'), { code: 'INIT_REJECTED' })
  await t.rejects(from('192.0.2.1'), { code: 'INIT_REJECTED' }, 'without a socket')
})
