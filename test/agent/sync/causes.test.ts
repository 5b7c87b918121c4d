import t from 'tap'
import { LocalState } from '../../../src/agent/local-state.js'
import { fileKind } from '../../../src/agent/sources/files/kind.js'
import { SyncCauses } from '../../../src/agent/sync/causes.js'
import { putWithChecks, service } from '../definitions.js'

t.test(
  'the cause of a change is sent once, also after an outage or a denial, and a later change replaces it',
  async t => {
    const local = new LocalState({ discardOutput: false, now: () => 0 })
    const causes = new SyncCauses(local)
    const origin = { source: fileKind, at: { file: 'web.json', line: 2, column: 1 } }
    for (const id of ['a', 'b']) local.because({ reason: 'first' }, () => putWithChecks(local, service(id), origin))
    await t.rejects(
      causes.send(() => {
        local.because({ reason: 'second' }, () => local.removeService('b'))
        return Promise.reject(new Error('no servers'))
      }),
    )
    const reasons = async (...denied: string[]) => {
      let sent: unknown
      await causes.send(async causeOf => {
        sent = ['a', 'b'].map(id => causeOf('service', id)?.reason)
        return denied.map(id => ({ kind: 'service', id }) as const)
      })
      return sent
    }
    t.strictSame(await reasons('a'), ['first', 'second'])
    await causes.send(async () => [], [{ kind: 'service', id: 'a' }])
    t.strictSame(await reasons(), ['first', 'its agent does not have it'])
    t.strictSame(await reasons(), ['restored by its agent from web.json:2', 'its agent does not have it'])
    t.equal(local.cause, undefined)
  },
)
