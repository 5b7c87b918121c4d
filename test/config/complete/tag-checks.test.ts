import t from 'tap'
import { completeService, serviceFromApi, type WrittenService } from '../../../src/config/complete/index.js'

const limits = { checkOutputMaxSize: 4096 }
const tcp = { tcp: 'localhost:1', interval: '1s' }

t.test('invalid tags_from_checks of a service are errors in a config file and in an API request', async t => {
  const many = Object.fromEntries(Array.from({ length: 33 }, (_, n) => [`t${n}`, tcp]))
  const cases: [Partial<WrittenService>, string, string][] = [
    [{ tags: ['Primary'], tags_from_checks: { primary: tcp } }, '.primary', 'is also in tags'],
    [{ enable_tag_override: true, tags_from_checks: { a: tcp } }, '', 'both decide the tags'],
    [{ tags_from_checks: { '': tcp } }, '.', 'an empty tag'],
    [{ tags_from_checks: { a: { ttl: '1s' } } }, '.a', 'cannot follow a check of type ttl'],
    [{ tags_from_checks: { a: { ...tcp, status: 'passing' } } }, '.a.status', 'absent until its check has passed'],
    [
      { tags_from_checks: { a: { ...tcp, deregister_critical_service_after: '1h' } } },
      '.a.deregister_critical_service_after',
      'the check of a tag has no',
    ],
    [{ tags_from_checks: many }, '', '33 tags, at most 32'],
  ]
  for (const [keys, path, message] of cases) {
    const { problems, definition } = completeService({ name: 'db', ...keys }, limits)
    t.strictSame(
      problems.map(one => one.path.join('.')),
      [`tags_from_checks${path}`],
    )
    t.match(problems[0], { severity: 'error', message })
    t.equal(definition, undefined)
    t.throws(() => serviceFromApi({ name: 'db', ...keys }, limits), { status: 400, message })
  }
})

t.test('a check in tags_from_checks whose timeout exceeds its interval gets a warning', async t => {
  const complete = (more: object) =>
    completeService({ name: 'db', tags_from_checks: { primary: { ...tcp, ...more } } }, limits)
  t.match(complete({ timeout: '10s' }), {
    definition: { name: 'db' },
    problems: [{ severity: 'warning', message: 'until the timeout of 10s', hint: 'set "timeout" to "1s" or less' }],
  })
  t.equal(complete({ timeout: '2s' }).problems.length, 1)
  t.match(
    complete({}),
    { definition: { tagChecks: [{ check: { kind: { timeout: 1000 } } }] } },
    'the default is capped',
  )
  for (const more of [{}, { timeout: '1s' }, { interval: '10s' }]) t.strictSame(complete(more).problems, [])
})

t.test('the tags in tags_from_checks count towards the maximum number of tags of a service', async t => {
  const service = { name: 'db', tags: Array<string>(1024).fill('a'), tags_from_checks: { primary: tcp } }
  t.match(completeService(service, limits).problems, [{ message: '1025 tags' }])
  t.throws(() => serviceFromApi(service, limits), /1025 tags/)
})
