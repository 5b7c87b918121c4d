import fs from 'node:fs'
import path from 'node:path'
import { compareTimes } from './support/compare.js'
import { timeAgainst, withFileServers, withServiceFiles, type FileServer } from './support/service-files.js'

/** Consul needs up to a minute for one round. */
const rounds = 3

/** Measures the commands that handle many objects, at a usual size and at ten times that. */
export async function run(): Promise<void> {
  for (const scale of [1, 10]) {
    await keys(2000 * scale)
    await services(100 * scale)
  }
}

const keys = (count: number): Promise<void> =>
  withFileServers(0, sides =>
    withServiceFiles(0, async directory => {
      const size = `${count.toLocaleString('en')} keys`
      const file = path.join(directory, 'keys')
      const importKeys = (side: FileServer, round: number): Promise<number> => {
        const entry = (i: number) => ({ key: `app/${i % 50}/${i}`, value: btoa(`${round} ${i} `.padEnd(100, 'v')) })
        fs.writeFileSync(file, JSON.stringify(Array.from({ length: count }, (_, i) => entry(i))))
        return timeAgainst(side, 'kv import', `@${file}`)
      }
      await compareTimes(`kv import, ${size}`, sides, importKeys, undefined, rounds)
      await compareTimes(`kv export, ${size}`, sides, side => timeAgainst(side, 'kv export', 'app/'))
      await compareTimes(`snapshot save, ${size}`, sides, side => timeAgainst(side, 'snapshot save', file))
    }),
  )

const services = (count: number): Promise<void> =>
  withFileServers(0, sides =>
    withServiceFiles(count, async conf => {
      const files = fs.readdirSync(conf).map(name => path.join(conf, name))
      const register = async (side: FileServer, round: number): Promise<number> => {
        if (round > 0) await timeAgainst(side, 'services deregister', ...files)
        return timeAgainst(side, 'services register', ...files)
      }
      const deregister = async (side: FileServer, round: number): Promise<number> => {
        if (round > 0) await timeAgainst(side, 'services register', ...files)
        return timeAgainst(side, 'services deregister', ...files)
      }
      const size = `${count.toLocaleString('en')} files`
      await compareTimes(`services register, ${size}`, sides, register, undefined, rounds)
      await compareTimes(`services deregister, ${size}`, sides, deregister, undefined, rounds)
    }),
  )
