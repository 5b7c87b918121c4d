// Runs tools/test.mjs again after each change. A run is never interrupted, since its teardown must stop its agents.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { watch } from 'chokidar'

/** An editor may save several files in a row. */
const settleMs = 200

/** Never resolves. */
export async function watchTests(args) {
  const watcher = watch(['src', 'test', 'schemas', 'tools', 'docs'], { ignoreInitial: true, ignored: 'src/generated' })
  await once(watcher, 'ready')
  for (;;) {
    const changed = once(watcher, 'all')
    await once(spawn(process.execPath, ['tools/test.mjs', ...args], { stdio: 'inherit' }), 'exit')
    console.log('\nWaiting for a change. Press Ctrl-C to stop.')
    await changed
    await sleep(settleMs)
  }
}
