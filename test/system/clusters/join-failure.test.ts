import t from 'tap'
import { withoutNodeOptions, program } from '../../support/agent-process.js'
import { newCluster } from '../../support/cluster.js'
import { loopbackAddress } from '../../support/loopback-address.js'
import { run } from '../../support/run.js'

const failures = [
  { name: '-join', flags: (address: string) => [`-join=${address}`], message: /Failed to join|cannot reach/ },
  {
    name: '-retry-max',
    flags: (address: string) => [`-retry-join=${address}`, '-retry-interval=1s', '-retry-max=2'],
    message: /agent: max join LAN retry exhausted, exiting/,
  },
]
for (const role of ['client', 'server'] as const)
  for (const { name, flags, message } of failures) {
    t.test(`a ${role} with ${name} exits with an error if the join address is unreachable`, async t => {
      const unusedAddress = await loopbackAddress()
      const agent = await newCluster(t).add({ name: 'a1', role, ...(role === 'server' && { expect: 2 }) })
      const words = [
        'agent',
        `-server=${role === 'server'}`,
        ...(role === 'server' ? ['-bootstrap-expect=2'] : []),
        '-node=a1',
        `-bind=${agent.address}`,
        `-client=${agent.address}`,
        '-data-dir',
        agent.dataDir,
      ]
      const { code, out, err } = await run(
        ...withoutNodeOptions(process.execPath, [program, ...words, ...flags(unusedAddress)]),
      )
      t.equal(code, 1, out)
      t.match(out + err, message)
      t.match(out + err, unusedAddress, 'the address is named')
    })
  }
