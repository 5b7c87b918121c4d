import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { parse } from 'yaml'
import { startNetwork } from '../../support/net.js'
import { until } from '../../support/until.js'
import { addMachine, createJoinToken, instances, read, startFirstServer, tokensOf } from './enrolling-cluster.js'

interface CloudConfig {
  readonly write_files: readonly { readonly path: string; readonly content: string }[]
}

const manual = fs.readFileSync('docs/machines.md', 'utf8')
const flags = /muster join-token create (-ttl=0 .*) > join.token/.exec(manual)?.[1]?.split(' ') ?? []
const cloudConfig = /```yaml\n(#cloud-config\n[^`]*)```/.exec(manual)?.[1] ?? ''
const productionService = /service: \{ name: "muster".*\}/.exec(fs.readFileSync('docs/production.md', 'utf8'))?.[0]

void t.test("the manual's cloud-config enrolls a machine, and then its successor at the same address", async t => {
  // On loopback, every agent would connect from 127.0.0.1.
  const { hosts } = await startNetwork(t, 2)
  const { cluster, server } = await startFirstServer(t, {}, hosts[0])
  const token = await createJoinToken(server, ...flags)
  const machine = await addMachine(cluster, 'web-10-0-0-7', { host: hosts[1] })
  machine.write('http.json5', `{ ${productionService ?? ''} }`)
  for (const file of (parse(cloudConfig) as CloudConfig).write_files) {
    const content = file.content.replace('muster1_client_...', token).replace('/etc/muster', machine.conf)
    fs.writeFileSync(path.join(machine.conf, path.basename(file.path)), content)
  }

  for (const generation of ['first', 'second']) {
    await machine.start()
    await until(`the ${generation} machine has registered its services`, async () => {
      const { Node } = await read<{ Node: { ID: string } }>(server, `/v1/catalog/node/${machine.name}`)
      const registered = [...(await instances(server, 'web')), ...(await instances(server, 'muster'))]
      return (
        Node.ID === fs.readFileSync(path.join(machine.dataDir, 'node-id'), 'utf8').trim() && registered.length === 2
      )
    })
    t.equal((await tokensOf(server, machine.name)).length, 3)
    await machine.stop('SIGKILL')
    fs.rmSync(machine.dataDir, { recursive: true })
  }
})
