import assert from 'node:assert'
import t from 'tap'
import { blocksOf, tutorialBlocks } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
import { runOnMachines } from './chapter.js'
import { bootMachines } from './machine.js'
import { packageFile } from './packages.js'
import { prepare, reinstall, section } from './production-fleet.js'

const deb = packageFile(`_${process.arch === 'x64' ? 'amd64' : process.arch}.deb`)
const page = 'docs/servers.md'
const waitBlocks = blocksOf(page, 'sh').slice(0, 1)

t.test('the steps of docs/servers.md add, remove, replace, repair and recover servers', async t => {
  const machines = await bootMachines(t, ['server1', 'server2', 'server3', 'server4'])
  const fleet = await Promise.all(machines.map(machine => prepare(machine, deb)))
  const at = (i: number) => fleet[i] ?? assert.fail()
  const stepsUnder = (heading: string) => tutorialBlocks([page, heading])
  const assertVoters = async (expected: number, after: string): Promise<void> => {
    await runOnMachines(t, waitBlocks, fleet)
    const peers = await at(0).get('muster operator raft list-peers')
    t.equal(peers.match(/ true /g)?.length, expected, `${expected} servers vote after ${after}`)
  }
  await runOnMachines(t, section('Install'), fleet)
  await runOnMachines(t, section('Start the cluster').slice(0, 3), fleet)
  await assertVoters(3, 'the setup')
  await at(0).get('muster kv put greeting hello')

  const addition = stepsUnder('Add a server')
  await runOnMachines(t, addition.slice(0, 1), fleet)
  at(3).write('/root/server.token', await at(0).get('cat /root/server.token'))
  await runOnMachines(t, addition.slice(1), fleet)
  await assertVoters(4, 'an addition')

  await runOnMachines(t, stepsUnder('Remove a server'), fleet)
  await assertVoters(3, 'a removal')
  await at(3).get('systemctl disable --now muster')

  await reinstall(t, fleet, deb, [2])
  const replacement = stepsUnder('Replace a lost server')
  await runOnMachines(t, [...replacement.slice(0, 1), ...waitBlocks, ...replacement.slice(1)], fleet)
  await assertVoters(3, 'a replacement')

  const nodeId = await at(2).get('cat /var/lib/muster/node-id')
  const repair = stepsUnder('Replace a damaged copy').map(block => ({
    ...block,
    text: block.text.replace('NODE_ID', nodeId),
  }))
  await runOnMachines(t, repair, fleet)
  await until(
    'server3 is in Raft again',
    async () => (await at(0).get('muster operator raft list-peers')).includes(nodeId),
    120_000,
  )
  await assertVoters(3, 'a repair')
  t.match(await at(2).get('ls /var/lib/muster/etcd'), /^former-\d+$/m, 'the server has moved its data away')

  await Promise.all([at(1).powerOff(), at(2).powerOff()])
  await runOnMachines(t, stepsUnder('Recover from a lost majority'), [at(0)])
  await assertVoters(1, 'a recovery')
  t.equal(await at(0).get('muster kv get greeting'), 'hello')
})
