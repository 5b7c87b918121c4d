import t from 'tap'
import { until } from '../support/until.js'
import { serve } from './support/serve.js'

void t.test('/debug/pprof returns CPU and heap profiles, and 409 while a profile of the same kind runs', async t => {
  const served = await serve(t, { enableDebug: true })
  const [cpu, again, heap] = await Promise.all(
    ['profile', 'profile', 'heap'].map(name => served.get(`/debug/pprof/${name}?seconds=1`)),
  )
  t.match(cpu?.json(), { nodes: Array, samples: Array })
  t.match(again, { status: 409, body: /a cpu profile is already running/ })
  t.match(heap?.json(), { head: { callFrame: Object }, samples: Array })
  t.match(cpu?.headers['content-disposition'], /muster\.cpuprofile/)
  for (const seconds of ['0', '-1', '1.5', 'x', '301'])
    t.equal((await served.get(`/debug/pprof/heap?seconds=${seconds}`)).status, 400, seconds)
  t.equal((await served.put('/debug/pprof/heap')).status, 405)
  t.matchStrict(
    await served.get('/debug/pprof/heap?seconds=300', { method: 'HEAD' }),
    { status: 200, body: '' },
    'HEAD returns without running a profile',
  )
  served.server.update({ ...served.settings, enableDebug: false })
  t.match(await served.get('/debug/pprof/heap?seconds=1'), {
    status: 404,
    headers: { 'x-muster-hint': /enable_debug/ },
  })
  t.equal((await served.get('/debug/pprof/heap', { method: 'HEAD' })).status, 404)
})

void t.test('/debug/pprof/trace and /debug/pprof/goroutine return data only if enable_debug is set', async t => {
  const served = await serve(t, { enableDebug: true })
  const [trace, again, goroutine] = await Promise.all(
    ['trace?seconds=1', 'trace?seconds=1', 'goroutine'].map(name => served.get(`/debug/pprof/${name}`)),
  )
  t.match(trace?.json(), { traceEvents: [{ ph: String }], otherData: { leftOut: 0 } })
  t.equal(again?.status, 409)
  t.match(goroutine, { status: 200, body: /^active resources of Node\.js: total \d+\n(\d+ \w+\n)*\d+ TCP\w*Wrap\n/ })
  served.server.update({ ...served.settings, enableDebug: false })
  for (const name of ['trace', 'goroutine'])
    t.match(await served.get(`/debug/pprof/${name}`), { status: 404, headers: { 'x-muster-hint': /enable_debug/ } })
})

void t.test('a pprof profile stops when its client disconnects', async t => {
  const served = await serve(t, { enableDebug: true })
  const gone = new AbortController()
  const running = served.get('/debug/pprof/heap?seconds=300', { signal: gone.signal })
  const rejected = served.get('/debug/pprof/heap?seconds=300')
  t.equal((await rejected).status, 409)
  gone.abort()
  await t.rejects(running)
  // The server learns from the closed connection that the client is gone.
  await until('a new profile starts', async () => (await served.get('/debug/pprof/heap?seconds=1')).status === 200)
})
