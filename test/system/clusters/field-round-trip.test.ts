import fs from 'node:fs'
import t from 'tap'
import { checkFields } from '../../../src/model/catalog/check-fields.js'
import { optionFields, serviceFields } from '../../../src/model/catalog/service-fields.js'
import { toApiForm } from '../../../src/model/catalog/shape.js'
import { mapValues } from '../../../src/lib/data/map-values.js'
import { startCluster } from '../../support/cluster.js'
import { sampleOf } from '../../support/field-samples.js'
import { until } from '../../support/until.js'

type Json = Record<string, unknown>

/** Every field, including any new one, in two services: a socket excludes an address and ports. */
const variants = { network: ['socketPath', 'kind'], socket: ['address', 'port', 'ports', 'kind'] }

function sampleService(id: string, without: string[]) {
  const samples = serviceFields.apiFields
    .filter(({ key }) => !without.includes(key))
    .map(field => ({ ...field, value: ['id', 'name'].includes(field.key) ? id : sampleOf(field.shape) }))
  return {
    id,
    file: Object.fromEntries(samples.map(({ configKey, value }) => [configKey, value])),
    json: Object.fromEntries(samples.map(({ api, shape, value }) => [api, toApiForm(shape, value)])),
  }
}

const subset = (found: Json | undefined, expected: Json) => mapValues(expected, (_, key) => found?.[key])

t.test('every key in the service JSON schema is either a catalog service field or an agent-only setting', async t => {
  const schema = JSON.parse(fs.readFileSync('schemas/service.schema.json', 'utf8')) as { properties: Json }
  const agentOnly = ['check', 'checks', 'tags_from_checks', 'token', 'connect', 'proxy', 'ai', 'namespace', 'partition']
  t.strictSame(
    Object.keys(schema.properties).sort(),
    [...serviceFields.apiFields.map(({ configKey }) => configKey), ...agentOnly].sort(),
  )
})

t.test(
  'every service and check field is preserved by catalog sync, reads via a client agent, restart and snapshot',
  async t => {
    const cluster = await startCluster(t, { servers: 1, clients: 1 })
    const server = cluster.agents[0]!
    const client = cluster.agents[1]!
    const [declared, registered, external] = ['file', 'api', 'catalog'].map(source =>
      Object.entries(variants).map(([variant, without]) => sampleService(`${source}-${variant}`, without)),
    ) as [ReturnType<typeof sampleService>[], ReturnType<typeof sampleService>[], ReturnType<typeof sampleService>[]]
    const check = {
      ...Object.fromEntries(checkFields.apiFields.map(({ api, shape }) => [api, sampleOf(shape)])),
      Node: 'external',
      ServiceID: 'catalog-network',
      Definition: { TCP: 'db:5432' },
    }

    client.write('services.json', { services: declared.map(({ file }) => file) })
    for (const { json } of registered) {
      const { Service: Name, ...fields } = json
      await client.put('/v1/agent/service/register', { ...fields, Name })
    }
    for (const { json } of external)
      await client.put('/v1/catalog/register', { Node: 'external', Address: '192.0.2.1', Service: json })
    await client.put('/v1/catalog/register', { Node: 'external', Address: '192.0.2.1', Check: check })

    const assertCatalog = async (stage: string, services: typeof declared) => {
      for (const { id, json } of services) {
        // With `cached`, the client agent responds from its own view.
        const read = () => client.get<{ Service: Json; Checks: Json[] }[]>(`/v1/health/service/${id}?cached`)
        await until(`${id} is in the catalog`, async () => (await read()).length === 1)
        const [entry] = await read()
        t.strictSame(subset(entry?.Service, json), json, `${stage}: ${id} through the client agent`)
        const [flat] = await server.get<Json[]>(`/v1/catalog/service/${id}`)
        const found = mapValues(json, (_, key) => flat?.[key === 'Service' ? 'ServiceName' : `Service${key}`])
        t.strictSame(found, json, `${stage}: ${id} on the server`)
        if (id === check.ServiceID) t.strictSame(subset(entry?.Checks[0], check), check, `${stage}: its check`)
      }
    }
    await assertCatalog('registered', [...declared, ...registered, ...external])

    const snapshot = await (await server.api('/v1/snapshot')).arrayBuffer()
    await client.crash()
    for (const Node of ['external', client.name]) await server.put('/v1/catalog/deregister', { Node })
    t.equal((await server.api('/v1/snapshot', { method: 'PUT', body: snapshot })).status, 200)
    await client.start()
    for (const { id, json } of [...declared, ...registered])
      t.strictSame(subset(await client.get<Json>(`/v1/agent/service/${id}`), json), json, `restarted: ${id}`)
    await assertCatalog('restored', [...declared, ...registered, ...external])

    // A change of one optional field alone reaches the catalog and changes the hash.
    const { id, file } = declared[0]!
    const hash = async () => (await client.get<Json>(`/v1/agent/service/${id}`)).ContentHash
    let remaining = file
    for (const { configKey, api } of optionFields.apiFields) {
      const before = await hash()
      remaining = { ...remaining, [configKey]: undefined }
      client.write('services.json', { service: remaining })
      await until(`${api} is gone`, async () => {
        const [entry] = await server.get<{ Service: Json }[]>(`/v1/health/service/${id}`)
        return entry !== undefined && entry.Service[api] === undefined
      })
      t.not(await hash(), before, `${api} is part of the content hash`)
    }
  },
)
