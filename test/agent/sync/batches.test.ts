import t from 'tap'
import { batchByToken, fallbackBatches, ownTokenBatches } from '../../../src/agent/sync/batches.js'
import type { TokenBatch } from '../../../src/agent/sync/entry-tokens.js'
import type { CheckData, DeniedSyncEntry, ServiceData, SyncRequest } from '../../../src/catalog/index.js'
import { own } from '../syncing.js'

/** An ID that ends in `@TOKEN` belongs to an entry with that token. */
const tokenOf = (id: string): string => id.split('@')[1] ?? 'agent'
const tokens = { agent: 'agent', service: tokenOf, check: tokenOf, previous: (_: string, id: string) => tokenOf(id) }

const check = (id: string, serviceId = '', status = 'critical') => ({ id, serviceId, status }) as CheckData
const request = (services: string[], checks: CheckData[], remove: Partial<SyncRequest['remove']> = {}) => ({
  node: own,
  put: { services: services.map(id => ({ id }) as ServiceData), checks },
  remove: { services: [], checks: [], ...remove },
})

const summary = ({ token, changes: { put, remove, skipNodeUpdate } }: TokenBatch): string =>
  [
    `${token}:`,
    ...(skipNodeUpdate === true ? [] : ['node']),
    ...[...put.services, ...put.checks].map(({ id }) => id),
    ...[...remove.services, ...remove.checks].map(id => `-${id}`),
  ].join(' ')

t.test("anti-entropy groups changes by ACL token, and only the agent's token updates the node", async t => {
  const waves = (changes: SyncRequest, withNode = false) =>
    batchByToken(changes, tokens, withNode).map(wave => wave.map(summary))
  t.strictSame(waves(request(['web'], [check('disk')], { checks: ['old'] })), [['agent: node web disk -old']])
  t.strictSame(waves(request([], [check('disk'), check('mem@m')])), [['agent: node disk', 'm: mem@m']])
  t.strictSame(waves(request(['web@w'], [check('up@w', 'web@w')])), [['w: web@w up@w']])
  t.strictSame(waves(request(['web@w'], [check('up@m', 'web@w')], { services: ['old@w'] }), true), [
    ['agent: node'],
    ['w: web@w up@m'],
    ['agent: node -old@w'],
  ])
})

t.test('a failure is written before a recovery that has another token', async t => {
  const changes = request([], [check('disk', '', 'passing'), check('up@m', 'web@w', 'warning'), check('db@w', 'web@w')])
  t.strictSame(
    batchByToken(changes, tokens, false).map(wave => wave.map(summary)),
    [['w: db@w'], ['agent: node disk', 'm: up@m']],
  )
})

t.test('anti-entropy resends a change that ACLs denied only if there is another token to try for it', async t => {
  const retried = (changes: SyncRequest, services: string[], checks: string[]) => {
    const entries = (kind: DeniedSyncEntry['kind'], ids: string[]) => ids.map(id => ({ kind, id, reason: '' }))
    const denied = [...entries('service', services), ...entries('check', checks)]
    return fallbackBatches(changes, tokens, denied).map(summary)
  }
  const checks = request([], [check('a'), check('b@x'), check('c@x')])
  t.strictSame(retried(checks, ['c@x'], ['a', 'b@x']), ['agent: node b@x'])
  const removals = request([], [], { services: ['a', 'b@x', 'c@x'], checks: ['a', 'b@x', 'c@x'] })
  t.strictSame(retried(removals, ['a', 'b@x'], []), ['x: -b@x'])
  t.strictSame(retried(removals, [], ['a', 'c@x']), ['x: -c@x'])

  const passing = [check('up@x', 'web@x', 'passing')]
  t.strictSame(retried(request(['web@x'], passing), ['web@x'], ['up@x']), [], 'its service is denied')
  t.strictSame(retried(request(['web@x'], passing), [], ['up@x']), ['agent: node up@x'])
})

t.test('a critical check of a denied service is sent again with its own token', async t => {
  const checks = [check('a@w', 'web@w'), check('b@m', 'web@w'), check('c@m', 'web@w', 'warning')]
  const denied = checks.map(({ id }): DeniedSyncEntry => ({ kind: 'check', id, reason: '' }))
  denied.push({ kind: 'service', id: 'web@w', reason: '' })
  t.strictSame(ownTokenBatches(request(['web@w'], checks), tokens, denied).map(summary), ['m: b@m'])
})
