import t from 'tap'
import { decide } from '../../../src/config/decide/decide.js'
import { noMemory } from '../../../src/config/decide/memory.js'
import type { Cause } from '../../../src/config/decide/occasion.js'
import { decodeMemory } from '../../../src/config/decode-memory.js'
import { edited, emptyDisk, occasion, store, type Edit } from './fake-disk.js'

/** A load: its cause, its time in ms, the edit before it, and the IDs of the services that then run. */
type Row = readonly [cause: Cause, now: number, edit: Edit, running: string]

const services = (...names: string[]) => ({ services: names.map(name => ({ name })) })
const hcl = (...names: string[]): string => names.map(name => `services { name = "${name}" }\n`).join('')
const start: Row = ['start', 0, { 'a.json': services('db', 'web') }, 'db web']

const cases: Readonly<Record<string, readonly Row[]>> = {
  'a deleted file runs until the deployment ends': [
    start,
    ['file-event', 10, { 'a.json': undefined }, 'db web'],
    ['file-event', 2000, { 'b.json': services('api') }, 'api db web'],
    ['timer', 4999, {}, 'api db web'],
    ['timer', 5000, {}, 'api'],
  ],
  'a requested reload applies a deletion at once': [start, ['reload', 10, { 'a.json': undefined }, '']],
  'without a REVISION file, a service that leaves a JSON file is removed at once': [
    start,
    ['file-event', 10, { 'a.json': services('db') }, 'db'],
  ],
  'with a REVISION file, a service that moves between files never stops': [
    start,
    ['file-event', 10, { REVISION: 'one' }, 'db web'],
    ['file-event', 5000, { 'a.json': services('db') }, 'db web'],
    ['file-event', 7900, { 'b.json': services('api') }, 'api db web'],
    ['file-event', 10_800, { 'c.json': services('web') }, 'api db web'],
    ['timer', 60_000, {}, 'api db web'],
  ],
  'with a REVISION file, a service that leaves a file runs until the deployment ends or a reload': [
    ['start', 0, { 'a.json': services('api', 'db'), 'b.hcl': hcl('web'), 'REVISION': '' }, 'api db web'],
    ['file-event', 10, { 'a.json': services('db'), 'b.hcl': hcl('dns') }, 'api db dns web'],
    ['timer', 3009, {}, 'api db dns web'],
    ['timer', 3010, {}, 'db dns'],
    ['file-event', 5000, { 'a.json': {} }, 'db dns'],
    ['reload', 5010, {}, 'dns'],
  ],
  'a service that leaves an HCL file runs until the file has settled': [
    ['start', 0, { 'a.hcl': hcl('db', 'web') }, 'db web'],
    ['file-event', 10, { 'a.hcl': hcl('db') }, 'db web'],
    ['timer', 2009, {}, 'db web'],
    ['timer', 2010, {}, 'db'],
  ],
  'a file that is emptied during a restart retains its services': [
    start,
    ['start', 0, { 'a.json': '' }, 'db web'],
    ['reload', 60_000, {}, 'db web'],
    ['start', 0, {}, 'db web'],
    ['file-event', 10, { 'a.json': {} }, ''],
  ],
  'an invalid file holds a removal of the same deployment, also across a restart': [
    start,
    ['file-event', 10, { 'a.json': services('db'), 'b.json': '{' }, 'db web'],
    ['reload', 60_000, {}, 'db web'],
    ['start', 0, {}, 'db web'],
    ['reload', 10, { 'b.json': undefined }, 'db'],
  ],
  'a file that was invalid before holds no removal': [
    start,
    ['file-event', 10, { 'b.json': '{' }, 'db web'],
    ['file-event', 3010, { 'a.json': services('db') }, 'db'],
  ],
  'a duplicate ID stays with the file that had it first': [
    start,
    ['file-event', 10, { '0.json': services('api', 'web') }, 'db web'],
    ['start', 0, {}, 'db web'],
    ['file-event', 10, { 'a.json': services('db') }, 'api db web'],
  ],
}

for (const [title, rows] of Object.entries(cases))
  void t.test(title, async t => {
    const stored = new Map<string, string>()
    let disk = emptyDisk()
    let memory = noMemory
    for (const [cause, now, edit, running] of rows) {
      disk = edited(disk, edit)
      const decision = decide(cause === 'start' ? decodeMemory(stored, disk) : memory, disk, occasion(cause, now))
      memory = decision.memory
      store(stored, decision.writes)
      t.equal([...decision.load.declared.services.keys()].sort().join(' '), running, `${cause} at ${now}`)
    }
  })
