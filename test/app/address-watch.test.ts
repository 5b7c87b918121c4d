import t, { type Test } from 'tap'
import { AddressWatch } from '../../src/app/cluster/address-watch.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingLog } from '../support/recording-log.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** A machine whose agent restarts when it is asked to. `choose` stands for its `advertise_addr`. */
function machineWith(
  t: Test,
  addresses: string[],
  choose: (addresses: string[]) => string | undefined,
  listeners = ['127.0.0.1'],
) {
  const [clock, dataDir, history] = [new FakeClock(), temporaryDirectory(t), { hasChangedAddress: false }]
  const preview = () => {
    const advertiseAddr = choose(machine.addresses)
    const [cluster, addresses] = [
      { lanBind: '0.0.0.0', wanBind: '::' },
      { dns: listeners, http: [], https: [] },
    ]
    return advertiseAddr === undefined
      ? undefined
      : { advertiseAddr, advertiseAddrWan: advertiseAddr, dataDir, cluster, addresses }
  }
  let watch: AddressWatch | undefined
  const restart = (): void => {
    const settings = preview()
    if (settings === undefined) throw new Error('the agent cannot start')
    machine.advertised.push(settings.advertiseAddr)
    watch?.close()
    const addresses = (isComplete: boolean) => [...machine.addresses, ...(isComplete ? machine.idle : [])]
    watch = new AddressWatch({ settings, addresses, preview, history, restart, clock, log: new RecordingLog() })
    watch.start()
  }
  const machine = {
    addresses,
    idle: [] as string[],
    advertised: [] as string[],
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
  const machine = machineWith(t, ['10.0.0.1', '172.17.0.1'], first)
  await machine.after(10, ['10.0.0.9', '10.0.0.1', '172.17.0.1'])
  await machine.after(5, ['172.17.0.1'])
  await machine.after(2, ['10.0.0.1', '172.17.0.1'])
  t.strictSame(machine.advertised, ['10.0.0.1', '172.17.0.1', '10.0.0.1'])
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
