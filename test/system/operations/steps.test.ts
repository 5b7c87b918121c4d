import t from 'tap'
import { parseSteps } from './check-steps.js'
import { fixedLists } from './fixed-steps.js'
import { expectedKeys, instances, members, running } from './model.js'
import { unloggedChanges, type ChangeEntry } from './rules/changes.js'
import { lookupViolations } from './rules/lookups.js'
import { cleanupSteps, drawSteps, missingOperations, modelAfter, planSteps, setup, shorten } from './steps.js'

const first = modelAfter(setup)
const sequences = Array.from({ length: 60 }, (_, seed) => drawSteps(seed, 80))

void t.test('a seed decides the steps, and every operation is drawn', async t => {
  t.strictSame(drawSteps(3, 20), sequences[3]?.slice(0, 20))
  t.strictSame(missingOperations(sequences.flat()), [])
})

void t.test('the fixed lists are possible, and have every operation', async t => {
  t.strictSame(missingOperations(Object.values(fixedLists).flatMap(parseSteps)), [])
})

void t.test('the cleanup leads back to the first state from any sequence', async t => {
  for (const lines of sequences) {
    const model = modelAfter(lines, first)
    const last = modelAfter(cleanupSteps(model), model)
    const counts = [members(last, 'server').length, running(last).length, last.machines.size, instances(last).length]
    t.strictSame([counts, expectedKeys(last)], [[3, 5, 5, 5], expectedKeys(first)])
  }
})

void t.test('shortening retains the steps that cause a failure, and those that they depend on', async t => {
  const needed = ['add-service m4 web db a.json', 'maint m4 web enable', 'restore']
  const lines = needed.flatMap(line => ['reload m1', line, 'restart m5 &'])
  t.strictSame(await shorten(lines, async rest => needed.slice(1).every(line => rest.includes(line))), needed)
})

void t.test('a step that cannot run is an error', async t => {
  t.throws(() => parseSteps('restart m4; maint m4 web enable'), /step 2, "maint m4 web enable".*m5 node enable$/)
  t.throws(() => parseSteps('restrat m4'), /no operation "restrat"/)
})

void t.test('a lookup may lack only the instances of an interrupted machine', async t => {
  const result = ['m1', 'm2', 'm3', 'm5'].map(host => `base@${host}:80`)
  const violations = (line: string, found: string[] | Error) =>
    lookupViolations(planSteps([line], first), 'm5', [{ name: 'base', time: 0, result: found }]).join()
  t.equal(violations('reboot m4 clean', result), '')
  t.match(violations('restart m4', result), 'lost the healthy base@m4:80')
  t.match(violations('reboot m4 clean', [...result, 'base@m6:80']), 'removed base@m6:80')
  t.match(violations('reboot m4 clean', new Error('SERVFAIL')), 'failed with "SERVFAIL"')
})

void t.test('an interrupted machine may fail to answer, but may not give a wrong answer', async t => {
  const violations = (result: string[] | Error) =>
    lookupViolations(planSteps(['reboot m5 clean'], first), 'm5', [{ name: 'base', time: 0, result }]).join()
  t.equal(violations(new Error('SERVFAIL')), '')
  t.match(violations([]), 'lost the healthy base@m4:80')
  t.match(violations(['base@m6:80']), 'removed base@m6:80')
})

void t.test('the other datacenter may find nothing while all servers have left, but nothing wrong', async t => {
  const violations = (host: string, result: string[]) =>
    lookupViolations(planSteps(['leave-all m1 starts-last'], first), host, [{ name: 'base', time: 0, result }]).join()
  t.equal(violations('r1', []), '')
  t.match(violations('r1', ['base@m4:80']), 'lost the healthy base@m5:80')
  t.match(violations('m5', []), 'lost the healthy base@m4:80')
})

void t.test('only a client agent that loses power with all servers may serve a recent state', async t => {
  const result = ['m1', 'm2', 'm3', 'm4', 'm5'].map(host => `base@${host}:80`)
  const violations = (line: string, host = 'm5') => {
    const steps = planSteps(['maint m4 node enable', line], first).slice(1)
    return lookupViolations(steps, host, [{ name: 'base', time: 0, result }], [first]).join()
  }
  t.equal(violations('restart-all agents power-cut'), '')
  t.match(violations('restart-all agents power-cut', 'm1'), 'removed base@m4:80')
  for (const line of ['restart-all agents restart', 'restart-all servers power-cut', 'reboot m5 power-cut'])
    t.match(violations(line), 'removed base@m4:80', line)
})

void t.test('a change of DNS needs an entry for its own cause', async t => {
  const start = modelAfter(['add-service m4 web db a.json'], first)
  const isLogged = (line: string, entry: ChangeEntry) => unloggedChanges(planSteps([line], start), [entry]).length === 0
  const own = { Kind: 'check', Action: 'critical', Node: 'web-1', Service: 'db', ServiceID: 'web' }
  const others = [
    { ...own, Node: 'db-1' },
    { ...own, ServiceID: 'Web' },
    { ...own, Action: 'passing' },
    { ...own, Kind: 'service', Action: 'updated' },
    { Kind: 'node', Action: 'failed', Node: 'web-1' },
    { Kind: 'snapshot', Action: 'restored' },
    { Kind: 'gap' },
  ]
  t.strictSame(
    [own, ...others].filter(entry => isLogged('set-health m4 web fail', entry)),
    [own],
  )
  t.ok(isLogged('power-off m2 power-cut', { Kind: 'gap' }))
})
