import fs from 'node:fs'
import path from 'node:path'
import { program } from '../test/support/agent-process.js'
import { compareTimes } from './support/compare.js'
import { executableOf, isMuster, timeCommand } from './support/launch.js'
import { options } from './support/options.js'
import { declaration, withFileServers, withServiceFiles, timeAgainst } from './support/service-files.js'

const bareNode = (): Promise<number> => timeCommand([options.commandNode, '-e', '0'])

const timeProgram = (executable: string, ...args: readonly string[]): Promise<number> =>
  timeCommand([executableOf(executable, options.commandNode), ...args])

/** Measures the commands that a deployment runs, from their start to their exit. */
export async function run(): Promise<void> {
  await validate('validate, 5,000 files', 5000)
  await validate('validate, one file', 1)
  await withFileServers(1, async ({ ours, peer }) => {
    await compareTimes('reload, one file', { ours, peer }, side => timeAgainst(side, 'reload'), bareNode)
    for (const [command, ...args] of [
      ['kv put', 'a', 'b'],
      ['kv get', 'a'],
      ['members'],
      ['lock', 'job', 'true'],
    ] as const)
      await compareTimes(command, { ours, peer }, side => timeAgainst(side, command, ...args), bareNode)
    await compareTimes(
      'lookup (Consul: catalog nodes -service)',
      { ours, peer },
      side =>
        isMuster(side.program)
          ? timeAgainst(side, 'lookup', 'few')
          : timeAgainst(side, 'catalog nodes', '-service=few'),
      bareNode,
    )
  })
}

const validate = (label: string, count: number): Promise<void> =>
  withServiceFiles(count - 1, conf => {
    // Consul rejects a configuration without these settings.
    const settings = { data_dir: path.join(conf, 'data'), bind_addr: '127.0.0.1' }
    const content = { ...settings, ...(JSON.parse(declaration('web', 80)) as object) }
    fs.writeFileSync(path.join(conf, 'web.json'), JSON.stringify(content))
    const sides = { ours: program, peer: options.peer }
    return compareTimes(label, sides, side => timeProgram(side, 'validate', conf), bareNode)
  })
