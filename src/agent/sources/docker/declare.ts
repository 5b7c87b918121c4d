// Translates one container to services. Pure.
import {
  defineService,
  type CheckDefinition,
  type DeclaredCheck,
  type DeclaredService,
  type Diagnostic,
  type Origin,
  type Settings,
  type WrittenCheck,
  type WrittenService,
} from '../../../config/index.js'
import { isObject, type Fields } from '../../../lib/data/plain-data.js'
import { errorMessage, MusterError } from '../../../lib/errors.js'
import { printable } from '../../../lib/text/printable.js'
import { confineCheck, containerCheck, locateCheck } from './checks.js'
import { assertHarmless } from './confine-service.js'
import { composeServiceLabel, type Container } from './container.js'
import { flagLabel, flatService, overlay, portProtocol, serviceLabel } from './labels.js'
import { publishedPorts, type ContainerNetwork } from './endpoint.js'
import {
  imageName,
  isIgnored,
  knownVariables,
  registratorServices,
  unknownCheckKeys,
  type ServiceDraft,
} from './registrator.js'
import { candidatePorts, locateService } from './service-address.js'

const maxLabelBytes = 64 * 1024
const maxLabels = 512
const maxServices = 128
/** Of all services of a container, as JSON. A label that applies to each of them counts each time. */
const maxDefinitionBytes = 256 * 1024
const maxChecks = 16
/** Regular expressions in the checks of a container. Each can take milliseconds to compile. */
const maxExpressions = 32
const maxDiagnostics = 10

/** A service, and the check that mirrors the state of its container. */
export interface ContainerService {
  readonly service: DeclaredService
  readonly health: DeclaredCheck | undefined
}

export interface ContainerDeclarations {
  readonly services: readonly ContainerService[]
  readonly diagnostics: readonly Diagnostic[]
}

export const originOf = (name: string): Origin => ({ file: `docker:${name}`, line: 1, column: 1 })

/**
 * Returns what a container declares. A service with an error is left out. Never throws because of a label.
 * @param owner the container whose network it uses
 */
export function declareContainer(container: Container, owner: Container, settings: Settings): ContainerDeclarations {
  const origin = originOf(container.name)
  const diagnostics: Diagnostic[] = []
  const context = { container, settings, diagnostics, counted: { expressions: 0 } }
  let checked = container
  const definitions = attempt(diagnostics, () => {
    if (container.isOneOff || flagLabel(container, 'ignore') === true) return []
    if (flagLabel(container, 'healthcheck') === false) checked = { ...container, health: undefined }
    const name = container.labels['muster.network']
    const internal = flagLabel(container, 'internal') ?? (name !== undefined || settings.sources.docker.internal)
    const network = {
      container,
      owner,
      internal,
      name,
      nodeAddress: settings.advertiseAddr,
      nodeAddresses: settings.taggedAddresses,
    }
    const drafts = draftsOf({ ...context, network })
    const bytes = Buffer.byteLength(JSON.stringify(drafts.map(({ value }) => value)))
    assertAtMost(bytes, maxDefinitionBytes, 'bytes of service definitions')
    return drafts.flatMap(draft => attempt(diagnostics, () => define(draft, { ...context, network })))
  })
  const distinct = new Map(
    diagnostics.map(one => [one.message, { ...one, message: printable(one.message), at: origin }]),
  )
  return {
    services: definitions.map(definition => {
      const health = containerCheck(checked, definition, settings.checkOutputMaxSize)
      return { service: { definition, origin }, health: health && { definition: health, origin } }
    }),
    diagnostics: [...distinct.values()].sort((a, b) => a.severity.localeCompare(b.severity)).slice(0, maxDiagnostics),
  }
}

interface DeclareContext {
  readonly container: Container
  readonly network: ContainerNetwork
  readonly settings: Settings
  readonly diagnostics: Diagnostic[]
  readonly counted: { expressions: number }
}

/** Turns any error into a diagnostic, so that one container cannot harm the others. */
function attempt<Item>(diagnostics: Diagnostic[], work: () => readonly Item[]): readonly Item[] {
  try {
    return work()
  } catch (error) {
    const { code, message, hint } =
      error instanceof MusterError
        ? error
        : new MusterError('bad-label', `cannot read the labels: ${errorMessage(error)}`)
    diagnostics.push({ severity: 'error', code, message: message.slice(0, 500), ...(hint !== undefined && { hint }) })
    return []
  }
}

function assertAtMost(found: number, limit: number, subject: string): void {
  if (found > limit)
    throw new MusterError('too-large', `the container declares ${found} ${subject}, at most ${limit} are allowed`)
}

/** Our labels declare one service, and `SERVICE_*` one for each port. Flat labels amend both. */
function draftsOf({ container, network, settings, diagnostics }: DeclareContext): readonly ServiceDraft[] {
  const pairs = [...Object.entries(container.labels), ...knownVariables(container).map(one => [one.name, one.value])]
  assertAtMost(pairs.length, maxLabels, 'labels and variables')
  assertAtMost(Buffer.byteLength(pairs.flat().join('')), maxLabelBytes, 'bytes of labels and variables')
  const flat = flatService(container)
  const withFlatLabels = (value: Fields): Fields => overlay(value, flat)
  const label = serviceLabel(container)
  diagnostics.push(...label.diagnostics)
  if (label.value !== undefined)
    return [
      {
        value:
          flat.check === undefined ? withFlatLabels(label.value) : withDefaultInterval(withFlatLabels(label.value)),
      },
    ]
  if (label.diagnostics.length > 0) return []
  if (flat.name === undefined && flat.port === undefined) {
    const candidates = candidatePorts(network)
    const all = settings.sources.docker.registerAll && (network.internal || publishedPorts(container).length > 0)
    const drafts = registratorServices(container, candidates, { all, node: settings.nodeName })
    assertAtMost(drafts.length, maxServices, 'services')
    if (drafts.length > 0) diagnostics.push(...unknownCheckKeys(container))
    if (drafts.length > 0 || Object.keys(flat).length === 0 || isIgnored(container, candidates))
      return drafts
        .map(build => build())
        .map(draft => ({ ...draft, value: withDefaultInterval(withFlatLabels(draft.value)) }))
  }
  return [
    {
      value: withDefaultInterval(
        withFlatLabels({ name: container.labels[composeServiceLabel] ?? imageName(container.image) }),
      ),
    },
  ]
}

/** Gives the check an interval if it needs one. */
function withDefaultInterval(service: Fields): Fields {
  const { check } = service
  if (!isObject(check) || (check.interval ?? check.ttl ?? check.alias_service ?? check.alias_node) !== undefined)
    return service
  return { ...service, check: { ...check, interval: '10s' } }
}

function define(draft: ServiceDraft, context: DeclareContext) {
  const { container, settings, network, diagnostics } = context
  const { value, protocol = portProtocol(container) } = draft
  const defined = defineService(value, written => adapt(written, protocol, context), settings, maxDiagnostics)
  diagnostics.push(...defined.diagnostics)
  const { definition } = defined
  if (definition === undefined) return []
  assertHarmless(definition)
  const confined = (check: CheckDefinition): CheckDefinition => ({
    ...(settings.enableScriptChecks ? check : confineCheck(check, network)),
    // An alias counts only once the token for containers is known to be allowed to read its target.
    ...(settings.acl.enabled && check.kind.type === 'alias' && { status: 'critical' }),
    container: container.id,
  })
  const checks = definition.checks.map(confined)
  const tagChecks = definition.tagChecks?.map(({ tag, check }) => ({ tag, check: confined(check) }))
  return [{ ...definition, container: container.id, checks, ...(tagChecks && { tagChecks }) }]
}

/** Fills in what only the engine and the agent know: the ID, the address, the ports on the host, and the token. */
function adapt(written: WrittenService, protocol: string | undefined, context: DeclareContext): WrittenService {
  const { container, settings, diagnostics, counted } = context
  const { tags, token } = settings.sources.docker
  const tagged = Object.entries(written.tags_from_checks ?? {})
  const checks = [written.check ?? [], written.checks ?? [], tagged.map(([, check]) => check)].flat()
  assertAtMost(checks.length, maxChecks, 'checks for one service')
  const expressions = checks.flatMap(({ expect }) => [expect?.body ?? [], Object.values(expect?.headers ?? {})].flat())
  if (expressions.length > 0)
    assertAtMost((counted.expressions += expressions.length), maxExpressions, 'expressions in expect')
  if ([written, ...checks].some(entry => (entry.token ?? '') !== ''))
    diagnostics.push({
      severity: 'warning',
      code: 'no-effect',
      message: 'a token in a label has no effect',
      hint: 'set sources.docker.token',
    })
  const { location, locate } = locateService(written, protocol, context.network)
  const adaptCheck = (check: WrittenCheck): WrittenCheck => ({ ...locateCheck(check, locate), token })
  return {
    ...written,
    ...location,
    id: (written.id ?? '') || `${written.name}:${container.name}`,
    tags: [...new Set([...(written.tags ?? []), ...tags])],
    token,
    ...(written.check && { check: adaptCheck(written.check) }),
    ...(written.checks && { checks: written.checks.map(adaptCheck) }),
    tags_from_checks: Object.fromEntries(tagged.map(([tag, check]) => [tag, locateCheck(check, locate)])),
  }
}
