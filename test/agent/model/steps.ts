// The random steps. Every step is possible in every state, so shrinking may drop any of them. The first of several
// values is the one that shrinking prefers.
import fc from '../../support/fast-check.js'
import type { CheckSpec, Option, Probe } from './entries.js'
import { fileReference, takenPort, unknownLevel, variableReference, wrongType, type Item } from './items.js'

type ValueOf<Arbitrary> = Arbitrary extends fc.Arbitrary<infer Value> ? Value : never

export const serviceNames = ['web', 'db']
export const setupFiles = ['00-agent.json5', '10-init.json5'] as const
/** The file of `-config-file`, if the machine has several paths. */
export const namedFile = 'named/n.json'

const oneOf = <const Value>(...values: Value[]): fc.Arbitrary<Value> => fc.constantFrom(...values)
/** One of the values in one case of `cases`, and otherwise undefined. */
const rarely = <const Value>(cases: number, ...values: Value[]) =>
  oneOf(...Array.from({ length: (cases - 1) * values.length }, () => undefined), ...values)

const id = oneOf('a', 'a', 'a', 'b', 'b', 'c')
const idOrNode = oneOf('a', 'a', 'a', 'a', 'b', 'b', 'c', '')
const name = oneOf(...serviceNames)
const file = fc.oneof(
  { weight: 3, arbitrary: oneOf('x.json', 'y.json', 'z.hcl', 'x.json', 'y.json', 'z.hcl', 'x.hcl') },
  { weight: 1, arbitrary: oneOf('more/x.json', 'more/x.json', 'more/z.hcl', namedFile) },
)
const anyFile = fc.oneof({ weight: 4, arbitrary: file }, { weight: 1, arbitrary: oneOf(...setupFiles) })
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
const script = check.map(one => ({ ...one, probe: 'script:1' as const }))
const entry = oneOf('a', 'a', 'b', 'c', 'c1', 'c2', 'c3')

const text = oneOf('one', 'two', 'one', 'two', fileReference, fileReference, variableReference)
const item = fc.record({ id: oneOf('template-1', 'watch-1', 'key-1', 'template-2', 'watch-2', 'key-2'), value: text })
const valuesOf = (key: string, ...values: Item['value'][]): Item[] => values.map(value => ({ id: key, value }))
const setting = oneOf(
  ...valuesOf('log_level', 'DEBUG', 'WARN', unknownLevel),
  ...valuesOf('node_meta.rack', 'one', 'two', fileReference, variableReference),
  ...valuesOf('enable_local_script_checks', true, true, true, false),
  ...valuesOf('check_output_max_size', 100, 200),
  ...valuesOf('ports.dns', 8601, 8602, takenPort, wrongType),
)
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
const moving = { first: oneOf('add', 'drop'), gap: oneOf(0, 20, 1200), ...writing }

export const makeValid = step(3, 'make-valid', writing)

const fileSteps = [
  // An entry stays in the file that has its ID, unless it is declared `twice`.
  step(12, 'declare-service', { file, service, twice: rarely(8, true), ...writing }),
  step(7, 'declare-check', {
    file,
    check: fc.oneof({ weight: 6, arbitrary: check }, { weight: 1, arbitrary: script }),
    twice: rarely(8, true),
    ...writing,
  }),
  step(6, 'declare-item', { file, item, twice: rarely(5, true), ...writing }),
  step(7, 'declare-item', { file: anyFile, item: setting, twice: rarely(2, true), ...writing }),
  step(3, 'drop-item', { nth, ...writing }),
  step(3, 'move-item', { nth, file, ...moving }),
  step(6, 'edit-service', {
    id,
    change: oneOf('port', 'name', 'name', 'id', 'reverse-checks', 'drop-check'),
    ...writing,
  }),
  step(3, 'edit-checks', { id, change: oneOf('prepend', 'replace'), check: inner, ...writing }),
  step(3, 'edit-option', { entry, option: oneOf<Option | undefined>(undefined, 'advisory', 'thresholds'), ...writing }),
  step(3, 'drop', { entry, ...writing }),
  step(3, 'move', { entry, file, ...moving }),
  step(2, 'save', { file, ...writing }),
  step(4, 'damage', { file: anyFile, to: oneOf('empty', 'syntax-error', 'unknown-key', 'dangling-link'), ...writing }),
  step(2, 'repair-all', writing),
  makeValid,
  step(2, 'rename', { file, to: file, ...writing }),
  step(4, 'delete', { file, ...writing }),
  step(2, 'delete', { file: oneOf(...setupFiles), ...writing }),
  step(1, 'restore-setup-files', writing),
  step(2, 'disable', { file, ...writing }),
  step(2, 'enable-all', writing),
  step(2, 'reject-overrides', { on: fc.boolean(), ...writing }),
]

/** `declare-many` declares the services `m0`, `m1` and so on, in `m0.json` or each in its own file. */
export const declareMany = step(2, 'declare-many', {
  count: oneOf(60, 105, 105),
  port: oneOf(80, 81),
  inOneFile: fc.boolean(),
  gap: oneOf(0, 300),
  ...writing,
  by: oneOf(undefined),
})

const manyId = oneOf('m0', 'm59', 'm104')
const manySteps = [
  declareMany,
  step(3, 'edit-service', { id: manyId, change: oneOf('port', 'name'), ...writing }),
  step(2, 'edit-checks', { id: manyId, change: oneOf('prepend'), check: inner, ...writing }),
  step(2, 'drop', { entry: manyId, ...writing }),
  step(2, 'move', { entry: manyId, file, ...moving }),
  step(1, 'delete', { file: oneOf('m0.json', 'm59.json'), ...writing }),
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
  step(3, 'revision', {
    directory: oneOf('conf', 'more'),
    to: oneOf('new', 'new', 'empty', 'deleted'),
    event: writing.event,
  }),
  step(3, 'referenced-file', { is: oneOf('changed', 'changed', 'deleted'), withRevision: fc.boolean() }),
  step(3, 'plan', {}),
  step(4, 'reload', {}),
  step(3, 'restart', {
    after: oneOf('stop', 'reboot', 'crash'),
    downMs: oneOf(0, 0, 5000, 40_000),
    withoutAutoReload: rarely(8, true),
  }),
  // Long enough for a full sync, and for the removal of a service that stays critical.
  step(1, 'wait', { ms: oneOf(10_000, 95_000) }),
]

/** Only the first step can be `set-up`. Without it, the machine is a client agent with one directory. */
export const setupStep = step(1, 'set-up', {
  /** Two directories and a `-config-file`. */
  hasSeveralPaths: rarely(2, true),
  /** Whether it has the setup files of `muster init`. */
  isInitialized: rarely(2, true),
  /** Only a server may declare keys. */
  isServer: oneOf(undefined, true, true, true),
  expandsEnv: oneOf(undefined, true, true),
}).arbitrary

export type Setup = Partial<ValueOf<typeof setupStep>>
export type FileStep = ValueOf<(typeof fileSteps | typeof manySteps)[number]['arbitrary']>
export type RequestStep = ValueOf<(typeof requestSteps)[number]['arbitrary']>
export type Step = FileStep | RequestStep | ValueOf<(typeof otherSteps)[number]['arbitrary'] | typeof setupStep>
export type StepOf<Name extends Step['do']> = Extract<Step, { do: Name }>

type StepKinds = readonly { readonly weight: number; readonly arbitrary: fc.Arbitrary<Step> }[]

/** Many services make every step slow, so only a few sequences have these steps. */
export const manyKinds: StepKinds = manySteps

export const stepKinds: StepKinds = [...fileSteps, ...requestSteps, ...otherSteps]
