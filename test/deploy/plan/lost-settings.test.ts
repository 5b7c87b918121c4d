import t from 'tap'
import { lostByEdits } from '../../../src/deploy/plan/lost-settings.js'

const settingsOf = (text: string): Record<string, string[]> =>
  Object.fromEntries(text.split(' ').map(word => [word.split('=')[0] ?? '', word.split('=')[1]?.match(/[^,]+/g) ?? []]))

t.test('a setting is lost if a lookup that works now would fail', async t => {
  const defaults = settingsOf('domain=consul alt_domain= datacenter=dc1 addresses.dns=127.0.0.1 ports.dns=8600')
  for (const [running, edits, lost] of [
    ['', 'domain=corp', 'domain=consul'],
    ['', 'alt_domain=corp', ''],
    ['', 'domain=corp alt_domain=consul', ''],
    ['alt_domain=corp', 'domain=corp alt_domain=', 'domain=consul'],
    ['domain=corp alt_domain=lan', 'alt_domain=', 'alt_domain=lan'],
    ['domain=corp datacenter=eu ports.dns=53', 'log_level=warn', ''],
    ['datacenter=eu', 'datacenter=eu', ''],
    ['datacenter=eu', 'datacenter=us ports.dns=-1', 'datacenter=eu ports.dns=8600'],
    ['ports.dns=-1', 'ports.dns=53 domain=corp', ''],
    ['', 'addresses.dns=0.0.0.0', ''],
    ['', 'addresses.dns=10.0.0.1,127.0.0.1', ''],
    ['addresses.dns=0.0.0.0', 'client_addr=127.0.0.1', 'addresses.dns=0.0.0.0'],
    ['addresses.dns=0.0.0.0,::1', 'addresses.dns=::', ''],
    ['addresses.dns=10.0.0.1,127.0.0.53,::1', 'addresses.dns=0.0.0.0', 'addresses.dns=127.0.0.53 addresses.dns=::1'],
    ['addresses.dns=::', 'addresses.dns=0.0.0.0', 'addresses.dns=::'],
    ['recursors=192.0.2.1', 'recursors=192.0.2.2', ''],
    ['recursors=192.0.2.1', 'recursors=', 'recursors=192.0.2.1'],
  ] as const) {
    const keys = Object.keys(settingsOf(edits)).map(key => ({ key }))
    const found = lostByEdits({ ...defaults, ...settingsOf(running) }, { ...defaults, ...settingsOf(edits) }, keys)
    t.equal(found.map(({ name }) => name).join(' '), lost, `${running} with ${edits}`)
  }
})
