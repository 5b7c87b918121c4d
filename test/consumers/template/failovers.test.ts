import t, { type Test } from 'tap'
import type { TemplateStatus } from '../../../src/model/consumers/templates.js'
import { instance, Rig } from './support.js'

const path = '/v1/query/db/execute'
const out = { contents: '{{range query "db"}}{{.ID}}{{end}}:{{key "k"}}' }

/** Starts a template with a store that outlives restarts. Each step reloads, instead of waiting for the next poll. */
function start(t: Test) {
  const records = new Map<string, string | undefined>()
  const writes: (string | undefined)[] = []
  const set = (destination: string, text: string | undefined): void => {
    records.set(destination, text)
    writes.push(text)
  }
  const rig = new Rig(t, { failovers: { get: destination => records.get(destination), set } })
  let step = 0
  /** Resolves with the instances in the file, and the state of the template. */
  const respond = async (Datacenter: string, ids: string, failed: readonly string[] = []): Promise<string> => {
    const Nodes = Array.from(ids, id => instance('a', id))
    // The text of 0.6.0.
    const warning = failed.map(name => `${name} may have instances, but is down or has rejected the token`).join(' | ')
    rig.api.set(path, { Nodes, Datacenter, Failovers: Datacenter === 'dc1' && ids !== '' ? 0 : 1 }, { warning })
    rig.templates.reload()
    rig.api.setKey('k', String(++step))
    rig.declare({ out })
    const { state } = await rig.status(
      'out',
      () => !rig.templates.isPending && rig.read('out')?.endsWith(`:${step}`) === true,
    )
    return `${rig.read('out')?.split(':')[0]} ${state}`.trim()
  }
  return { rig, respond, writes }
}

t.test(
  'a template retains the instances of a datacenter while the failover to it fails, also after a restart',
  async t => {
    const { rig, respond, writes } = start(t)
    t.equal(await respond('dc2', 'ab'), 'ab ok')
    t.equal(await respond('dc2', 'ba'), 'ab ok')
    t.equal(await respond('dc1', '', ['dc3', 'dc2']), 'ab failed')
    t.match(rig.templates.statuses()[0]?.lastError?.message.text, /query "db": its failover is incomplete.*dc3, dc2/)
    await rig.restart()
    t.equal(await respond('dc1', '', ['dc2']), 'ab failed')
    t.equal(writes.length, 1, 'the same instances are persisted once')
    t.equal(await respond('dc1', ''), 'ok', 'the datacenter responds, and has no instances')
    t.equal(await respond('dc1', '', ['dc2']), 'failed')
  },
)

t.test('a template never retains the instances of a datacenter that has responded', async t => {
  const { rig, respond } = start(t)
  await respond('dc3', 'a')
  t.equal(await respond('dc1', '', ['dc2']), 'failed')
  await respond('dc2', 'b')
  t.equal(await respond('dc1', 'c'), 'c ok')
  await rig.restart()
  t.equal(await respond('dc1', '', ['dc2']), 'failed')
})

t.test('a failure counts as remote only if nothing but another datacenter fails, and the file is current', async t => {
  const { rig, respond } = start(t)
  const isRemote = () => rig.templates.statuses()[0]?.isFailureRemote
  await respond('dc2', 'a')
  t.equal(isRemote(), false)
  await respond('dc1', '', ['dc2'])
  t.equal(isRemote(), true)
  rig.api.set('/v1/kv/k', 'down', { status: 500 })
  await rig.status('out', status => status.lastError?.message.text.includes('key "k"') === true)
  t.equal(isRemote(), false, 'a local query fails too')

  const remote = '/v1/health/service/db?dc=dc2'
  const failure = async (): Promise<boolean | undefined> => {
    rig.api.set(remote, 'down', { status: 500 })
    const hasFailed = ({ lastError }: TemplateStatus) => lastError?.message.text.includes('down') === true
    await rig.status('out', one => one.state === 'failed' && hasFailed(one))
    return isRemote()
  }
  rig.api.set(remote, 'down', { status: 500 })
  rig.declare({ out: { contents: '{{range service "db@dc2"}}{{.ID}}{{end}}' } })
  t.equal(await failure(), false, 'there is no output')
  rig.api.set(remote, [instance('a', 'b')])
  await rig.status('out', ({ state }) => state === 'ok')
  t.equal(await failure(), true)
})
