import { spawn } from 'node:child_process'
import { setTimeout } from 'node:timers/promises'
import { compareMemory, withSides } from './support/compare.js'
import { residentMegabytes } from './support/memory.js'
import { withFileServers } from './support/service-files.js'

/**
 * Measures the memory of a single server and of a client agent after three idle minutes, when V8 has released what the
 * start needed. The baseline is Node.js with only a timer.
 */
export const run = (seconds = 180): Promise<void> =>
  withSides('cluster', cluster =>
    withFileServers(100, async single => {
      const bare = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)'], { stdio: 'ignore' })
      try {
        compareMemory('single server, 100 services: resident memory at the start', single, ({ local }) => local.pid)
        await setTimeout(seconds * 1000)
        const baseline = residentMegabytes(bare.pid ?? 0)
        compareMemory(
          'single server, 100 services: resident memory when idle',
          single,
          ({ local }) => local.pid,
          baseline,
        )
        compareMemory('client agent: resident memory when idle', cluster, ({ local }) => local.pid, baseline)
      } finally {
        bare.kill()
      }
    }),
  )
