import t from 'tap'
import { renamedTtlCheck } from '../../src/model/catalog/generated-ids.js'

void t.test("a report to service:ID reaches the service's only TTL check, if its ID is generated", async t => {
  for (const [requested, checks, expected] of [
    ['service:web', { 'service:web:1': 'http', 'service:web:2': 'ttl' }, 'service:web:2'],
    ['service:web', { 'service:web:1': 'ttl', 'beat': 'ttl' }, undefined],
    ['service:web', { 'service:web:1': 'http', 'beat': 'ttl' }, undefined],
    ['service:web', { 'service:web:1': 'http' }, undefined],
    ['service:web:1', { 'service:web': 'ttl' }, undefined],
    ['control:web', { 'service:web:1': 'ttl' }, undefined],
  ] as const) {
    const ofWeb = Object.entries(checks).map(([id, type]) => ({ id, type }))
    t.equal(
      renamedTtlCheck(requested, id => (id === 'web' ? ofWeb : [])),
      expected,
    )
  }
})
