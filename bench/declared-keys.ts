import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { quantiles, row } from './support/row.js'
import { withSingleServer } from './support/single-server.js'

const edits = 30

interface Times {
  readonly load: number
  readonly edit: number
  readonly editCpu: number
}

/** Measures how loading a directory of keys and following an edit grow with the directory, by default to 10,000. */
export async function run(size = 10_000): Promise<void> {
  const small = await measure(size / 100)
  const large = await measure(size)
  for (const [name, label] of [
    ['load', `declare a directory of ${size} keys until all are served`],
    ['edit', 'edit one of them until it is served'],
    ['editCpu', 'CPU time of the server for that edit'],
  ] as const) {
    const notes = `${(large[name] / small[name]).toFixed(1)}x the ${small[name].toFixed(0)} ms of ${size / 100} keys`
    row('declared', label, `${large[name].toFixed(0)} ms`, notes)
  }
}

async function measure(size: number): Promise<Times> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  for (let i = 0; i < size; i++) fs.writeFileSync(path.join(directory, `key-${i}`), `value of key ${i}`)
  let times: Times = { load: 0, edit: 0, editCpu: 0 }
  await withSingleServer({}, async agent => {
    const cpuMs = (): number => Number(fs.readFileSync(`/proc/${agent.pid ?? 0}/schedstat`, 'utf8').split(' ')[0]) / 1e6
    const startedAt = performance.now()
    agent.write('kv.json', { kv: [{ prefix: 'config/', directory }] })
    await agent.put('/v1/agent/reload')
    const load = performance.now() - startedAt
    const served = (await agent.get<readonly string[]>('/v1/kv/config/?keys')).length
    if (served !== size) throw new Error(`${served} of ${size} keys are served after the reload`)
    const durations = [] as number[]
    const cpuBefore = cpuMs()
    for (let i = 0; i < edits; i++) {
      const index = (await agent.api('/v1/kv/config/key-0')).headers.get('x-consul-index') ?? ''
      const changed = agent.api(`/v1/kv/config/key-0?index=${index}`)
      const editedAt = performance.now()
      fs.writeFileSync(path.join(directory, '.new'), `edit ${i}`)
      fs.renameSync(path.join(directory, '.new'), path.join(directory, 'key-0'))
      await changed
      durations.push(performance.now() - editedAt)
    }
    times = { load, edit: quantiles(durations).median, editCpu: (cpuMs() - cpuBefore) / edits }
  }).finally(() => {
    fs.rmSync(directory, { recursive: true, force: true })
  })
  return times
}
