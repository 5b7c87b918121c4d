// The random test finds nothing if its own rules accept everything.
import t from 'tap'
import type { Files } from './disks.js'
import type { Host } from './repository.js'
import { stageViolations, type StagesObservation } from './stages.js'

const filesOf = (contents: Readonly<Record<string, unknown>>): Files =>
  new Map(Object.entries(contents).map(([name, one]) => [name, { content: JSON.stringify(one), isExecutable: false }]))

const web = (port: number) => ({ 'common/web.json': { services: [{ name: 'web', port }] } })
const db = (port: number) => ({ 'common/db.json': { services: [{ name: 'db', port }] } })
const script = (text: string) => ({ 'common/lib/helper': text })

type Versions = readonly [before: Record<string, unknown>, after: Record<string, unknown>]

/** Unless `rest` has others, the stages are `server1` and `client1 client2`. */
function isAccepted(versions: Partial<Record<Host, Versions>>, rest: Partial<StagesObservation> = {}): boolean {
  const files = Object.entries(versions).map(([host, [before, after]]) => {
    return { host: host as Host, onDisk: filesOf(before), revision: 'a', base: undefined, target: filesOf(after) }
  })
  const stages = [['server1'], ['client1', 'client2']] as const
  return stageViolations({ files, troubled: [], stages, canVerify: () => true, ...rest }).length === 0
}

t.test('two hosts of a service share a stage only if their change is proven for that service', t => {
  const edit: Versions = [web(1), web(2)]
  const clients = { client1: edit, client2: edit }
  t.notOk(isAccepted(clients))
  t.ok(isAccepted({ ...clients, server1: edit }))
  t.notOk(isAccepted({ ...clients, server1: [web(1), web(3)] }), 'another change has passed')
  t.notOk(isAccepted({ ...clients, server1: edit }, { canVerify: () => false }), 'the first host was drained')
  t.ok(isAccepted({ client1: edit, client2: [db(1), db(2)] }), 'the changes concern different services')

  const stages = [['client1', 'client2']] as const
  const earlier = { ...clients, server1: [web(2), web(2)] } as const
  t.ok(isAccepted(earlier, { stages }), 'an earlier run has proven it')
  t.notOk(isAccepted(earlier, { stages, troubled: ['server1'] }), 'an earlier run has failed')
  t.end()
})

t.test('a file that is not only services concerns every service of its host', t => {
  for (const after of [script('new'), {}]) {
    const on = (services: object): Versions => [
      { ...services, ...script('old') },
      { ...services, ...after },
    ]
    const clients = { client1: on(db(1)), client2: on(db(1)) }
    t.notOk(isAccepted({ ...clients, server1: on(web(1)) }))
    t.ok(isAccepted({ ...clients, server1: on(db(1)) }))
  }
  t.end()
})
