// The random steps. Every step is possible in every state, so shrinking may drop any of them. The first of several
// values is the one that shrinking prefers.
import fc from '../../support/fast-check.js'
import type { CheckSpec, Option, Probe } from './entries.js'

type ValueOf<Arbitrary> = Arbitrary extends fc.Arbitrary<infer Value> ? Value : never

export const serviceNames = ['web', 'db']

const oneOf = <const Value>(...values: Value[]): fc.Arbitrary<Value> => fc.constantFrom(...values)
/** One of the values in one case of `cases`, and otherwise undefined. */
const rarely = <const Value>(cases: number, ...values: Value[]) =>
  oneOf(...Array.from({ length: (cases - 1) * values.length }, () => undefined), ...values)

const id = oneOf('a', 'a', 'a', 'b', 'b', 'c')
const idOrNode = oneOf('a', 'a', 'a', 'a', 'b', 'b', 'c', '')
const name = oneOf(...serviceNames)
const file = oneOf('x.json', 'y.json', 'z.hcl', 'x.json', 'y.json', 'z.hcl', 'x.hcl')
const probe = fc.oneof(
  { weight: 7, arbitrary: oneOf<Probe>('tcp:1', 'tcp:2', 'ttl', 'http:1', 'tcp:3') },
  { weight: 1, arbitrary: oneOf<Probe>('alias-a', 'alias-b', 'alias-n2') },
)
const reaps = rarely(6, true)
const option = rarely<Option>(3, 'thresholds', 'starts-passing', 'advisory')
/** An advisory check with that setting gets a warning, and the rules know no deadline for an alias. */
const withValidReaps = <Spec extends CheckSpec>(one: Spec): Spec =>
  one.option === 'advisory' || one.probe.startsWith('alias') ? { ...one, reaps: undefined } : one
const inner = fc.record({ probe, id: rarely(6, 'c1', 'c2'), reaps, option }).map(withValidReaps)
const checks = fc.uniqueArray(inner, { maxLength: 2, comparator: (a, b) => a.id !== undefined && a.id === b.id })
const service = fc.record({ id, name, port: oneOf(80, 81), checks })
const checkId = oneOf('c1', 'c1', 'c1', 'c2', 'c2', 'c3', 'c3', 'service:a')
const check = fc
  .record({ id: checkId, service: idOrNode, probe, reaps, option })
  .map(withValidReaps)
  .map(one => (one.service === '' ? { ...one, reaps: undefined } : one))
const entry = oneOf('a', 'a', 'b', 'c', 'c1', 'c2', 'c3')
/** Selects one of the things that exist at that moment. */
const nth = fc.nat(5)

/** What follows a step: a pause in ms, or the time that everything needs to settle. */
const pause = oneOf<number | 'settle'>(0, 0, 0, 20, 20, 300, 300, 300, 1200, 1200, 2500, 4500, 'settle')

const step = <const Name extends string, Fields extends object>(
  weight: number,
  action: Name,
  fields: { [Key in keyof Fields]: fc.Arbitrary<Fields[Key]> },
) => ({
  weight,
  arbitrary: fc
    .tuple(fc.record<Fields>(fields), pause)
    .map(([values, after]) => ({ do: action, ...values, pause: after })),
})

/** By default, a file is replaced by a rename, and its event arrives at once. */
const writing = { by: rarely(4, 'overwrite', 'link', 'directory-link'), event: rarely(4, 'lost', 'late') }

const fileSteps = [
  // An entry stays in the file that has its ID, unless it is declared `twice`.
  step(12, 'declare-service', { file, service, twice: rarely(8, true), ...writing }),
  step(6, 'declare-check', { file, check, twice: rarely(8, true), ...writing }),
  step(6, 'edit-service', {
    id,
    change: oneOf('port', 'name', 'name', 'id', 'reverse-checks', 'drop-check'),
    ...writing,
  }),
  step(3, 'edit-checks', { id, change: oneOf('prepend', 'replace'), check: inner, ...writing }),
  step(3, 'edit-option', { entry, option: oneOf<Option | undefined>(undefined, 'advisory', 'thresholds'), ...writing }),
  step(3, 'drop', { entry, ...writing }),
  step(3, 'move', { entry, file, first: oneOf('add', 'drop'), gap: oneOf(0, 20, 1200), ...writing }),
  step(2, 'save', { file, ...writing }),
  step(3, 'damage', { file, to: oneOf('empty', 'syntax-error', 'unknown-key', 'dangling-link'), ...writing }),
  step(3, 'repair-all', writing),
  step(2, 'rename', { file, to: file, ...writing }),
  step(4, 'delete', { file, ...writing }),
  step(2, 'disable', { file, ...writing }),
  step(2, 'enable-all', writing),
  step(2, 'reject-overrides', { on: fc.boolean(), ...writing }),
]

const requestSteps = [
  step(6, 'register', { service, replaceChecks: rarely(4, true) }),
  step(2, 'register-as-declared', { id, withChecks: fc.boolean(), replaceChecks: rarely(4, true) }),
  step(3, 'deregister', { id }),
  step(3, 'register-check', { check }),
  step(2, 'deregister-check', { nth }),
  step(3, 'pass-ttl', { nth }),
  step(4, 'maintenance', { id: idOrNode, on: oneOf(true, true, false) }),
]

const container = { container: oneOf('k1', 'k2'), event: rarely(5, 'lost') }

const otherSteps = [
  step(3, 'run-container', { ...container, service, health: rarely(2, 'healthy', 'unhealthy') }),
  step(3, 'container', { ...container, action: oneOf('remove', 'stop', 'start', 'start') }),
  step(3, 'target', { port: oneOf(1, 2, 3), is: oneOf('up', 'down', 'up', 'hanging') }),
  step(5, 'token', { token: oneOf('files', 'files', 'client', 'default'), writes: oneOf('*', 'web', 'db', 'deleted') }),
  step(2, 'servers', { are: oneOf('up', 'up', 'down', 'slow') }),
  step(4, 'reload', {}),
  step(3, 'restart', {
    after: oneOf('stop', 'reboot', 'crash'),
    downMs: oneOf(0, 0, 5000, 40_000),
    withoutAutoReload: rarely(8, true),
  }),
  // Long enough for a full sync, and for the removal of a service that stays critical.
  step(1, 'wait', { ms: oneOf(10_000, 95_000) }),
]

export type FileStep = ValueOf<(typeof fileSteps)[number]['arbitrary']>
export type RequestStep = ValueOf<(typeof requestSteps)[number]['arbitrary']>
export type Step = FileStep | RequestStep | ValueOf<(typeof otherSteps)[number]['arbitrary']>
export type StepOf<Name extends Step['do']> = Extract<Step, { do: Name }>

export const stepKinds: { weight: number; arbitrary: fc.Arbitrary<Step> }[] = [
  ...fileSteps,
  ...requestSteps,
  ...otherSteps,
]
