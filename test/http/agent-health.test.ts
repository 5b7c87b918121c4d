import t from 'tap'
import { serve } from './support/serve.js'

void t.test('a report to service:ID reaches the only TTL check of the service, unless a check has that ID', async t => {
  const { get, put } = await serve(t)
  await put('/v1/agent/service/register', { Name: 'job' })
  const addCheck = (ID: string) => put('/v1/agent/check/register', { ID, Name: 'c', TTL: '1h', ServiceID: 'job' })
  await addCheck('service:job:1')
  await put('/v1/agent/check/pass/service:job')
  await addCheck('service:job')
  await put('/v1/agent/check/warn/service:job')
  t.match((await get('/v1/agent/checks')).json(), {
    'service:job:1': { Status: 'passing' },
    'service:job': { Status: 'warning' },
  })
})

void t.test('the health of a name omits an instance that may not be registered', async t => {
  const { get, put, agent } = await serve(t)
  for (const ID of ['allowed', 'denied']) await put('/v1/agent/service/register', { ID, Name: 'web' })
  agent.deniedServices.add('denied')
  const rows = (await get('/v1/agent/health/service/name/web')).json() as { Service: { ID: string } }[]
  t.strictSame(
    rows.map(({ Service }) => Service.ID),
    ['allowed'],
  )
})
