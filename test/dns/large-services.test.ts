import t from 'tap'
import type { RegisterRequest } from '../../src/catalog/index.js'
import { FakeClock } from '../support/fake-clock.js'
import { startDns } from './support/fixture.js'

const name = 'web.service.consul'

const instance = (at: number, address: string, status = 'passing'): RegisterRequest => ({
  node: `n${at}`,
  address: '10.9.9.9',
  service: { id: 'web', name: 'web', port: 80, address },
  checks: [{ name: 'c', status, serviceId: 'web' }],
})
const addressOf = (at: number): string => `10.0.${at >> 8}.${at & 255}`

void t.test(
  'a DNS answer too large for one packet is truncated; repeated queries together cover every instance',
  async t => {
    const clock = new FakeClock()
    const entries = Array.from({ length: 400 }, (_, at) => instance(at, addressOf(at)))
    const dns = await startDns(t, { entries, clock })
    const full = await dns.query({ name, edns: 1232 })
    t.strictSame([full.answers.length, full.tc], [73, true], 'fills the packet and sets TC')
    t.equal((await dns.query({ name, type: 'SRV', transport: 'tcp' })).answers.length, 400, 'is complete over TCP')

    const seen = new Set<string>()
    for (let round = 0; round < 200 && seen.size < 400; round++) {
      for (const answer of (await dns.query({ name, edns: 1232 })).answers) seen.add(answer)
      await clock.advance(250)
    }
    t.equal(seen.size, 400, 'every instance appears, although the catalog does not change')

    await dns.register(instance(400, '2001:db8::1'), instance(0, addressOf(0), 'critical'))
    t.equal((await dns.query({ name, type: 'AAAA' })).answers.length, 1, 'the only IPv6 address is found')
    const all = await dns.query({ name, transport: 'tcp' })
    t.strictSame([all.answers.length, all.answers.some(answer => answer.endsWith(' 10.0.0.0'))], [399, false])
  },
)

void t.test('a DNS answer includes a unique address even if hundreds of instances share another address', async t => {
  const common = Array.from({ length: 600 }, (_, at) => instance(at, at % 2 ? '10.0.0.1' : `h${at}.example.com`))
  const dns = await startDns(t, { entries: [...common, instance(600, '10.0.0.2')] })
  const { answers, tc } = await dns.query(name)
  t.strictSame([answers.map(answer => answer.split(' ').pop()), tc], [['10.0.0.1', '10.0.0.2'], false])
})
