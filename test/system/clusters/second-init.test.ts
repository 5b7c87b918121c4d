import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { program } from '../../support/agent-process.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { addMachine, createJoinToken, startFirstServer, waitForInstances } from './enrolling-cluster.js'

void t.test('after muster init on a second machine, the error of muster join gives the way back', async t => {
  const { cluster, server } = await startFirstServer(t)
  const machine = await (await addMachine(cluster, 'web-1')).start()
  const env = { HOME: temporaryDirectory(t), XDG_CONFIG_HOME: '', MUSTER_HTTP_ADDR: `${machine.address}:8500` }
  const muster = (...args: string[]) => run(process.execPath, [program, ...args], { env })
  t.match(await muster('init'), { code: 0 })
  const token = await createJoinToken(server, '-uses=1')

  const { code, err } = await muster('join', token)
  const file = path.join(machine.conf, '10-init.json5')
  t.equal(code, 1)
  t.match(err, '"muster init" has made this agent the first server of another cluster\n')
  t.match(err, `stop the agent, delete ${file} and everything in ${machine.dataDir}, start the agent, and repeat`)

  await machine.stop()
  for (const one of [file, machine.dataDir]) fs.rmSync(one, { recursive: true })
  await machine.start()
  t.match(await muster('join', token), { code: 0 })
  await waitForInstances(server, 'web-1')
})
