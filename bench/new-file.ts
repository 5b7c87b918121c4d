import fs from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { connect } from './support/agent.js'
import { compareTimes } from './support/compare.js'
import { commandOf, isMuster, timeCommand } from './support/launch.js'
import { declaration, withFileServers, type FileServer } from './support/service-files.js'
import { timeUntil } from './support/until.js'

/** Measures the time from a new service file to its DNS answer. Consul gets a `consul reload` after each file. */
export async function run(size?: number): Promise<void> {
  for (const count of size === undefined ? [100, 1000, 5000] : [size])
    await withFileServers(count, sides =>
      compareTimes(`a new file is served in DNS, among ${count.toLocaleString('en')}`, sides, addFile),
    )
}

async function addFile({ program, conf, server }: FileServer, round: number): Promise<number> {
  const name = `new-${round}`
  const temporary = path.join(conf, `.${name}.tmp`)
  fs.writeFileSync(temporary, declaration(name, 80))
  const dns = await connect(8600, server.address)
  // Both programs finish the work that the previous file has caused.
  await setTimeout(1000)
  fs.renameSync(temporary, path.join(conf, `${name}.json`))
  const [took] = await Promise.all([
    timeUntil(async () => (await dns.port(`${name}.service.consul`)) === 80, 1),
    isMuster(program) ? undefined : timeCommand([...commandOf(program), 'reload', `-http-addr=${server.url}`]),
  ])
  dns.close()
  return took
}
