// client.fetch as the fetch of other libraries, and under the tools that mock HTTP.
import { createTRPCClient, httpBatchLink } from '@trpc/client'
import { initTRPC } from '@trpc/server'
import { createHTTPHandler } from '@trpc/server/adapters/standalone'
import { GraphQLClient } from 'graphql-request'
import ky from 'ky'
import createClient from 'openapi-fetch'
import t from 'tap'
import { clientOf, closedPort, crashing, echo, serve } from './instances.js'

t.test('ky', async t => {
  const { fetch } = await clientOf(t, closedPort, (await crashing(t)).port, (await echo(t)).port)
  t.equal(await ky.put('http://web/a', { fetch, json: { b: 1 }, retry: 0 }).text(), 'PUT /a {"b":1}')
})

t.test('openapi-fetch', async t => {
  interface Paths {
    '/a': { post: { requestBody: { content: { 'application/json': object } }; responses: { 200: object } } }
  }
  const { fetch } = await clientOf(t, closedPort, (await echo(t)).port)
  const api = createClient<Paths>({ baseUrl: 'http://web', fetch })
  t.equal((await api.POST('/a', { body: { b: 1 }, parseAs: 'text' })).data, 'POST /a {"b":1}')
})

t.test('tRPC', async t => {
  const trpc = initTRPC.create()
  const router = trpc.router({ double: trpc.procedure.input(Number).mutation(({ input }) => 2 * input) })
  const { fetch } = await clientOf(t, closedPort, await serve(t, createHTTPHandler({ router })))
  const api = createTRPCClient<typeof router>({ links: [httpBatchLink({ url: 'http://web', fetch })] })
  t.equal(await api.double.mutate(21), 42)
})

t.test('graphql-request', async t => {
  const port = await serve(t, (_request, response) => {
    response.setHeader('content-type', 'application/json').end('{"data":{"a":1}}')
  })
  const { fetch } = await clientOf(t, closedPort, port)
  t.strictSame(await new GraphQLClient('http://web/', { fetch, errorPolicy: 'none' }).request('{ a }'), { a: 1 })
})

t.test('msw mocks an instance, and passes other requests on', async t => {
  const { http } = await import('msw')
  const { setupServer } = await import('msw/node')
  const { port } = await echo(t)
  const client = await clientOf(t, port)
  const mocks = setupServer(http.get(`http://127.0.0.1:${port}/mocked`, () => new Response('mock')))
  mocks.listen({ onUnhandledFrame: 'bypass' })
  t.teardown(() => {
    mocks.close()
  })
  t.equal(await (await client.fetch('http://web/mocked')).text(), 'mock')
  t.equal(await (await client.fetch('http://web/real', { method: 'POST', body: 'a' })).text(), 'POST /real a')
})

t.test('nock mocks an instance, and passes other requests on', async t => {
  const { port } = await echo(t)
  const client = await clientOf(t, port)
  const { default: nock } = await import('nock')
  t.teardown(nock.restore)
  nock(`http://127.0.0.1:${port}`, { allowUnmocked: true }).get('/mocked').reply(200, 'mock')
  t.equal(await (await client.fetch('http://web/mocked')).text(), 'mock')
  t.equal(await (await client.fetch('http://web/real', { method: 'POST', body: 'a' })).text(), 'POST /real a')
})
