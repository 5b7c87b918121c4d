import fs from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { program } from '../test/support/agent-process.js'
import { connect } from './support/agent.js'
import { compareTimes, median } from './support/compare.js'
import { commandOf, isMuster, timeCommand } from './support/launch.js'
import { row } from './support/row.js'
import { declaration, withFileServer, withFileServers, type FileServer } from './support/service-files.js'
import { timeUntil } from './support/until.js'

/** Measures the time from a new service file to its DNS answer. Consul gets a `consul reload` after each file. */
export async function run(size = 5000): Promise<void> {
  for (const count of [100, 1000]) await withFileServers(count, sides => compareTimes(labelOf(count), sides, addFile))
  // Consul needs about a minute to reload 5,000 of these files, so this size is compared with muster's time among 100.
  await withFileServer(program, 100, small =>
    withFileServer(program, size, async large => {
      const times: Record<'small' | 'large', number>[] = []
      for (let round = 0; round < 21; round++)
        times.push({ small: await addFile(small, round), large: await addFile(large, round) })
      const ratio = median(times.map(one => one.large / one.small))
      const took = median(times.map(one => one.large))
      row(
        'new-file',
        labelOf(size),
        `${took.toFixed(0)} ms`,
        `${ratio.toFixed(2)} times as long as among 100; goal 1.5`,
      )
    }),
  )
}

const labelOf = (count: number): string => `a new file is served in DNS, among ${count.toLocaleString('en')}`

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
