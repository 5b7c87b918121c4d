import t from 'tap'
import { commandHint, writeHint } from '../../../src/consumers/template/privilege-hint.js'
import { ownUnit, sandboxHint } from '../../../src/lib/process/systemd-sandbox.js'

const unit = { name: 'muster.service', user: 'muster', directories: ['/var/lib/muster', '/run/muster'] }
const failure = (fields: object): Error => Object.assign(new Error('failed'), fields)

t.test('only the main process of a systemd unit counts as running under systemd', async t => {
  const env = { INVOCATION_ID: 'a', USER: 'muster', STATE_DIRECTORY: '/a:/b', RUNTIME_DIRECTORY: '/c' }
  t.match(ownUnit({ ...env, SYSTEMD_EXEC_PID: String(process.pid) }), {
    user: 'muster',
    directories: ['/a', '/b', '/c'],
  })
  t.equal(ownUnit({ ...env, SYSTEMD_EXEC_PID: '0' }), undefined)
  t.equal(ownUnit({}), undefined)
})

t.test('a file error that the systemd sandbox may have caused gets a hint about the unit', async t => {
  const readOnly = failure({ code: 'EROFS', path: '/etc/x' })
  for (const error of [readOnly, failure({ cause: readOnly }), failure({ code: 'EACCES', address: '/run/x.sock' })])
    t.match(sandboxHint(error, unit), /^systemd runs muster\.service as .* \/var\/lib\/muster, .*ReadWritePaths=/)
  for (const error of [failure({ code: 'ENOSPC', path: '/x' }), failure({ code: 'EACCES', address: '0.0.0.0' })])
    t.equal(sandboxHint(error, unit), undefined)
  t.match(writeHint(readOnly, unit), /muster-template@\.service/)
  t.notMatch(writeHint(readOnly, { ...unit, user: 'root' }), /muster-template@/)
})

t.test('a template command that lacks privileges gets a hint about muster-template@.service', async t => {
  t.match(commandHint('Failed to reload haproxy.service: Access denied', unit), /muster-template@\.service/)
  t.equal(commandHint('syntax error', unit), '')
  t.equal(commandHint('Access denied', { ...unit, user: 'root' }), '')
})
