import t from 'tap'
import { lostSettings } from '../../../src/deploy/plan/lost-settings.js'

const defaults = { Domain: 'consul', AltDomain: '', Datacenter: 'dc1', Addresses: '127.0.0.1', Port: 8600 }

t.test('a setting is lost if a lookup that works now would fail', async t => {
  const template = '{{ GetInterfaceIP "eth0" }}'
  for (const [running, committed, edited, lost] of [
    [{}, { Domain: 'corp' }, 'domain', 'domain=consul'],
    [{}, { AltDomain: 'corp' }, 'alt_domain', ''],
    [{}, { Domain: 'corp', AltDomain: 'consul' }, 'domain alt_domain', ''],
    [{ AltDomain: 'corp' }, { Domain: 'corp' }, 'domain alt_domain', 'domain=consul'],
    [{ Domain: 'corp', AltDomain: 'lan' }, {}, 'alt_domain', 'alt_domain=lan'],
    [{ Domain: 'corp', Datacenter: 'eu', Port: 53 }, {}, 'log_level', ''],
    [{ Datacenter: 'eu' }, { Datacenter: 'eu' }, 'datacenter', ''],
    [{ Datacenter: 'eu' }, { Datacenter: 'us', Port: -1 }, 'datacenter ports.dns', 'datacenter=eu ports.dns=8600'],
    [{ Port: -1 }, { Port: 53, Domain: 'corp' }, 'ports.dns domain', ''],
    [{}, { Addresses: '0.0.0.0' }, 'client_addr', ''],
    [{}, { Addresses: `${template} 127.0.0.1` }, 'addresses.dns', ''],
    [{}, { Addresses: '10.0.0.1' }, 'client_addr', 'addresses.dns=127.0.0.1'],
    [{ Addresses: '0.0.0.0' }, {}, 'addresses.dns', 'addresses.dns=0.0.0.0'],
    [{ Addresses: '127.0.0.1 10.0.0.1' }, {}, 'client_addr', 'addresses.dns=127.0.0.1+10.0.0.1'],
  ] as const) {
    const edits = edited.split(' ').map(key => ({ key }))
    const found = lostSettings({ ...defaults, ...running }, { ...defaults, ...committed }, edits)
    t.equal(found.map(({ name }) => name).join(' '), lost, JSON.stringify([running, committed]))
  }
})
