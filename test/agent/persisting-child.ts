// Registers services, enables their maintenance mode and removes them concurrently until it is killed. Prints a line
// for each acknowledged write. Started by persistence.test.ts.
import { openPersistence } from '../../src/agent/persistence/persistence.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { RecordingLog } from '../support/recording-log.js'
import { check, service } from './definitions.js'

const persistence = openPersistence(process.argv[2] ?? '', systemClock, new RecordingLog())
persistence.setStatus('first', { status: 'passing', output: 'x'.repeat(2000), reported: true })
const print = (what: string): void => {
  process.stdout.write(`${what}\n`)
}

async function register(worker: number): Promise<never> {
  for (let number = 0; ; number++) {
    const id = `${worker}-${number}`
    await Promise.all([persistence.putService(service(id)), persistence.putCheck(check(`check-${id}`))])
    print(`put ${id}`)
    persistence.setStatus(`check-${id}`, { status: 'warning', output: id, reported: true })
    if (number % 3 === 1) {
      await persistence.putMarker(`_service_maintenance:${id}`, id, 'moves', number)
      print(`marked ${id}`)
    }
    if (number % 3 !== 0) continue
    print(`removing ${id}`)
    await Promise.all([persistence.deleteService(id), persistence.deleteCheck(`check-${id}`)])
    print(`gone ${id}`)
  }
}

for (let worker = 0; worker < 16; worker++) void register(worker)
