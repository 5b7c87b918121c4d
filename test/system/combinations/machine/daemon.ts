import { Writable } from 'node:stream'
import { startDaemon } from '../../../../src/app/daemon.js'
import { readStartConfig } from '../../../../src/app/startup/read-config.js'
import { MoveFailures } from '../../../../src/app/roles/move-failures.js'
import { agentFlags } from '../../../../src/config/index.js'
import type { Clock } from '../../../../src/lib/async/clock.js'
import { parseFlags } from '../../../../src/lib/process/flags.js'
import { createLogHub } from '../../../../src/lib/telemetry/index.js'
import { newRandom } from '../../../support/seeded.js'
import { ownNode } from '../model/state.js'

export interface RunningDaemon {
  readonly log: readonly string[]
  close(): Promise<void>
}

function unexpectedStop(cause?: unknown): never {
  throw new Error('the agent has tried to stop or restart', { cause })
}

/** Starts a whole agent in this process, with its catalog in memory, and with HTTP and DNS on the default ports. */
export async function runDaemon(configDirectory: string, clock: Clock): Promise<RunningDaemon> {
  const log: string[] = []
  const stream = new Writable({
    write(line: Buffer, _encoding, done) {
      log.push(line.toString().trimEnd())
      done()
    },
  })
  const logs = createLogHub({ level: 'info', json: false, colors: false, stream, clock })
  const flags = parseFlags(agentFlags, [
    '-dev',
    '-log-level=info',
    `-node=${ownNode.name}`,
    `-bind=${ownNode.address}`,
    `-client=${ownNode.address}`,
    `-config-dir=${configDirectory}`,
  ])
  const daemon = await startDaemon({
    config: readStartConfig(flags, clock, logs.root),
    logs,
    moveFailures: new MoveFailures(clock),
    history: { hasChangedAddress: false },
    isService: false,
    sharesProcess: true,
    clock,
    random: newRandom(),
    stop: unexpectedStop,
    stopOnCommand: unexpectedStop,
    restart: unexpectedStop,
    restartAtNewAddress: unexpectedStop,
    onFatal: unexpectedStop,
  })
  return {
    log,
    async close() {
      await daemon.close()
      await logs.close()
    },
  }
}
