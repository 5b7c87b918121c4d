import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { readAddressChoice } from '../../src/app/startup/address-file.js'
import { AddressWatch } from '../../src/app/cluster/address-watch.js'
import { merge } from '../../src/config/combine/merge.js'
import type { AddressChoice } from '../../src/config/index.js'
import { resolveAddresses } from '../../src/config/resolve/addresses.js'
import { SettingsReader } from '../../src/config/resolve/settings-reader.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingLog } from '../support/recording-log.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** Each network has an interface of its own. */
const named = (address: string) => ({ name: address.replace(/\.\d+$/, ''), address })

/** A machine whose agent restarts when it is asked to. `choose` stands for its `advertise_addr`. */
function machineWith(
  t: Test,
  addresses: string[],
  choose: (addresses: string[], choice: AddressChoice | undefined) => string | undefined,
  listeners = ['127.0.0.1'],
) {
  const clock = new FakeClock()
  const dataDir = temporaryDirectory(t)
  const history = { hasChangedAddress: false }
  const preview = (choice: AddressChoice | undefined) => {
    const advertiseAddr = choose(machine.addresses, choice)
    const cluster = { lanBind: '0.0.0.0', wanBind: '::' }
    const addresses = { dns: listeners, http: [], https: [] }
    return advertiseAddr === undefined
      ? undefined
      : { advertiseAddr, awaitsAddress: false, advertiseAddrWan: advertiseAddr, dataDir, cluster, addresses }
  }
  let watch: AddressWatch | undefined
  const restart = (): void => {
    const settings = preview(readAddressChoice(dataDir))
    if (settings === undefined) throw new Error('the agent cannot start')
    machine.advertised.push(settings.advertiseAddr)
    watch?.close()
    const addresses = (isComplete: boolean) => [...machine.addresses, ...(isComplete ? machine.idle : [])].map(named)
    const sourceAddress = async () => machine.addresses.find(address => machine.reaches(address))
    const log = new RecordingLog()
    watch = new AddressWatch({ settings, addresses, preview, sourceAddress, history, restart, clock, log })
    watch.start()
  }
  const machine = {
    addresses,
    idle: [] as string[],
    advertised: [] as string[],
    dataDir,
    /** Whether the servers are reached from an address. */
    reaches: (address: string): boolean => address.startsWith('10.'),
    restart,
    /** Returns whether the node has failed after some seconds with these addresses. */
    async after(seconds: number, now: string[]): Promise<boolean | undefined> {
      machine.addresses = now
      await clock.advance(seconds * 1000)
      return watch?.isLost
    },
    problems: () => watch?.problems().map(({ cause }) => cause),
  }
  restart()
  return machine
}

const first = (addresses: string[]) => addresses[0]

t.test('an agent chooses again when its address is replaced, also after a time without any', async t => {
  const machine = machineWith(t, ['10.0.0.1'], first)
  t.equal(await machine.after(3, ['10.0.0.2']), false)
  t.equal(await machine.after(20, []), true)
  t.equal(await machine.after(2, ['10.0.0.3']), false)
  t.strictSame(machine.advertised, ['10.0.0.1', '10.0.0.2', '10.0.0.3'])
})

t.test('an additional address changes nothing, unless the agent had to take a second choice', async t => {
  const machine = machineWith(t, ['10.0.0.1', '10.1.0.1'], first)
  await machine.after(10, ['10.0.0.9', '10.0.0.1', '10.1.0.1'])
  await machine.after(5, ['10.1.0.1'])
  await machine.after(2, ['10.0.0.1', '10.1.0.1'])
  t.strictSame(machine.advertised, ['10.0.0.1', '10.1.0.1', '10.0.0.1'])
})

/** Chooses as an agent without `bind_addr` and `advertise_addr` does. */
function byDefault(addresses: string[], addressChoice: AddressChoice | undefined): string | undefined {
  const interfaces = () => addresses.map(address => ({ ...named(address), family: 4 as const }))
  const reader = new SettingsReader(merge([]), { partial: false })
  const { advertiseAddr } = resolveAddresses(reader, interfaces, {
    isSingleServer: false,
    hasNoRole: false,
    isPending: false,
    mayOpenClusterPorts: true,
    choice: addressChoice,
  })
  return reader.diagnostics.length === 0 ? advertiseAddr : undefined
}

const bridge = '172.17.0.1'

for (const [how, choose] of [
  ['by default', byDefault],
  ['by a template', first],
] as const)
  t.test(`an agent that chooses ${how} never moves to a bridge, and starts beside one`, async t => {
    const machine = machineWith(t, ['10.0.0.1'], choose)
    await machine.after(3, ['10.0.0.1', bridge])
    t.equal(await machine.after(20, [bridge]), true)
    t.equal(await machine.after(2, ['10.0.0.1', bridge]), false)
    machine.restart()
    machine.reaches = () => false
    await machine.after(3, ['10.0.0.2', bridge])
    t.strictSame(machine.advertised, ['10.0.0.1', '10.0.0.1', '10.0.0.2'], 'its interface needs no server')
  })

t.test(
  'an agent moves to another interface once that reaches the servers, and returns after a restart too',
  async t => {
    const machine = machineWith(t, ['10.0.0.1'], byDefault)
    machine.reaches = () => false
    t.equal(await machine.after(20, [bridge, '10.1.0.1']), true)
    machine.reaches = address => address === '10.1.0.1'
    t.equal(await machine.after(5, [bridge, '10.1.0.1']), false)
    machine.restart()
    await machine.after(10, [bridge, '10.1.0.1', '10.0.0.1'])
    t.strictSame(machine.advertised, ['10.0.0.1', '10.1.0.1', '10.1.0.1', '10.0.0.1'])
  },
)

t.test('an agent does not start on a bridge, and leaves one on which 0.4.0 has left it', async t => {
  const machine = machineWith(t, ['10.0.0.1'], byDefault)
  machine.addresses = [bridge]
  machine.restart()
  t.equal(await machine.after(10, [bridge]), true)
  await machine.after(10, [bridge, '10.0.0.2'])
  t.strictSame(machine.advertised, ['10.0.0.1', '10.0.0.1', '10.0.0.2'])
  fs.writeFileSync(path.join(machine.dataDir, 'local-address'), `${bridge}\n`)
  machine.restart()
  await machine.after(10, [bridge, '10.0.0.2'])
  t.strictSame(machine.advertised.slice(3), [bridge, '10.0.0.2'])
  t.equal(readAddressChoice(machine.dataDir)?.current.address, '10.0.0.2')
})

for (const [written, actual] of [
  ['10.0.0.1', '10.0.0.1'],
  ['FD00:0::1', 'fd00::1'],
] as const) {
  t.test(`the loss of the literal address ${written} fails the node after a grace, and across a restart`, async t => {
    const machine = machineWith(t, [actual], () => written)
    t.equal(await machine.after(6, ['10.0.0.2']), false)
    t.equal(await machine.after(3, ['10.0.0.2']), true)
    t.strictSame(machine.problems(), [`this machine no longer has the address ${actual}, so its node has failed`])
    machine.restart()
    t.equal(await machine.after(0, ['10.0.0.2']), true)
    t.equal(await machine.after(1, [actual]), false)
    t.strictSame(machine.problems(), [])
  })
}

t.test('an address behind NAT, or on an idle interface, is not lost', async t => {
  t.equal(await machineWith(t, ['10.0.0.1'], () => '203.0.113.1').after(60, ['10.0.0.2']), false)
  const machine = machineWith(t, ['172.17.0.1'], () => '172.17.0.1')
  machine.idle = ['172.17.0.1']
  t.equal(await machine.after(60, []), false)
})

t.test('an agent does not restart if a listener needs the lost address', async t => {
  const machine = machineWith(t, ['10.0.0.1'], first, ['10.0.0.1'])
  t.equal(await machine.after(10, ['10.0.0.2']), true)
  t.strictSame(machine.advertised, ['10.0.0.1'])
})
