import t from 'tap'
import { placeholderFor } from '../../../src/agent/reconcile/retain-checks.js'
import { checkFromApi, validateText } from '../../../src/config/index.js'

const check = { name: 'c', tcp: 'db:1', interval: '10s', advisory: true }

const findings = (content: object) =>
  validateText('a.json', JSON.stringify(content), 'json').diagnostics.map(
    ({ severity, message }) => `${severity}: ${message}`,
  )

void t.test('validation reports where advisory has no meaning', async t => {
  t.strictSame(findings({ check, service: { name: 'web', check } }), [])
  t.strictSame(findings({ service: { name: 'web', check: { ...check, deregister_critical_service_after: '1h' } } }), [
    'warning: deregister_critical_service_after has no effect on an advisory check',
  ])
  t.strictSame(findings({ service: { name: 'web', tags_from_checks: { primary: check } } }), [
    'error: the check of a tag cannot be advisory: it decides about its tag',
  ])
  t.strictSame(
    findings({ server: true, bootstrap: true, nodes: [{ name: 'db', address: '192.0.2.1', checks: [check] }] }),
    ['error: a check of an external node cannot be advisory'],
  )
})

void t.test('an advisory check never deregisters its service, and its placeholder is advisory too', async t => {
  const body = { Name: 'c', ServiceID: 'web', TTL: '1m', Advisory: true, DeregisterCriticalServiceAfter: '1m' }
  const definition = checkFromApi(body, { checkOutputMaxSize: 4096 })
  t.equal(definition.deregisterCriticalServiceAfter, undefined)
  t.equal(placeholderFor(definition, '').advisory, true)
})
