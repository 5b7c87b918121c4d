import t from 'tap'
import { until } from '../../support/until.js'
import { startSingleServer } from './single-server.js'

const signals = [
  {
    name: 'SIGTERM: a client agent leaves by default',
    role: 'client',
    signal: 'SIGTERM',
    settings: {},
    code: 0,
    status: 'left',
  },
  {
    name: 'SIGTERM with leave_on_terminate = false: a client agent is marked as failed',
    role: 'client',
    signal: 'SIGTERM',
    settings: { leave_on_terminate: false },
    code: 1,
    status: 'failed',
  },
  { name: 'SIGINT: a client leaves', role: 'client', signal: 'SIGINT', settings: {}, code: 0, status: 'left' },
  {
    name: 'SIGINT with skip_leave_on_interrupt: a client agent is marked as failed',
    role: 'client',
    signal: 'SIGINT',
    settings: { skip_leave_on_interrupt: true },
    code: 1,
    status: 'failed',
  },
] as const
t.test('leave_on_terminate and skip_leave_on_interrupt decide whether a stopped client agent leaves', async t => {
  const { cluster, server } = await startSingleServer(t)
  await Promise.all(
    signals.map(async ({ name, role, signal, settings, code, status }, number) => {
      const agent = await cluster.add({
        name: `c${number}`,
        role,
        flags: [`-retry-join=${server.address}`],
        conf: { 'a.json': { ...settings, performance: { leave_drain_time: '0s' } } },
      })
      await agent.start()
      await until(`${agent.name} is alive`, async () =>
        (await server.get<{ Name: string; Status: number }[]>('/v1/agent/members')).some(
          member => member.Name === agent.name && member.Status === 1,
        ),
      )
      t.equal(await agent.stop(signal), code, name)
      const wanted = status === 'left' ? 3 : 4
      await until(name, async () =>
        (await server.get<{ Name: string; Status: number }[]>('/v1/agent/members')).some(
          member => member.Name === agent.name && member.Status === wanted,
        ),
      )
    }),
  )
})
