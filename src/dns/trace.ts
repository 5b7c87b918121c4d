import type { Instance, Node } from '../catalog/index.js'
import type { AnswerObserver, InstanceEndpoint } from './cache/answer-sets.js'
import type { DnsLookupContext } from './lookup-context.js'
import type { Proximity } from './records/nearby.js'
import type { ServedInstances } from './records/serve-critical.js'
import type { Responder } from './responder.js'
import { completeName, nameParts, parseLabels, type NameParts } from './typed-name.js'
import { headerSize, rcode, recordClass, recordType } from './wire/protocol.js'

interface TracedInstance {
  readonly instance: Instance
  /** The query types that get a record for it. */
  readonly types: string[]
  /** Whether it is unhealthy, and selected because of `dns_config.serve_critical`. */
  readonly isLastResort: boolean
  /** Where the instances are that `dns_config.prefer` returns instead of this one. */
  nearer?: Proximity
  /** Whether it has the weight 0 in an answer that `dns_config.weighted` draws. */
  hasZeroWeight?: true
  /** From the A answer, or else from the AAAA answer. */
  endpoint?: InstanceEndpoint | undefined
}

/** What DNS answers for a name, and from which entries. It is filtered by the DNS token only. */
export interface NameTrace extends NameParts {
  /** The full name, in lowercase. */
  readonly name: string
  /** The query types that get records. */
  readonly types: readonly string[]
  /**
   * Why a query was not answered from the catalog. `token`: the DNS token is invalid. `no-data`: the agent lacks the
   * data. `recursors`: they would answer.
   */
  readonly failure: 'token' | 'no-data' | 'recursors' | undefined
  /** The instances that the name selects. */
  readonly instances: readonly TracedInstance[]
  /** The value of `dns_config.serve_critical`, if it has changed an answer. */
  readonly serveCritical: ServedInstances['appliedSetting']
  /** Whether an address answer has only one of the instances, because of `dns_config.weighted`. */
  readonly isWeighted: boolean
  readonly node: Node | undefined
  /** The datacenter of the entries, after any failover; '' for the local one. */
  readonly datacenter: string
  /** Milliseconds since the entries were last known to be current. */
  readonly age: number
}

/** Records the entries behind the answer to one query. */
class Recorder implements AnswerObserver {
  context: DnsLookupContext | undefined
  datacenter: string | undefined
  node: Node | undefined
  selection: ServedInstances | undefined
  /** Undefined unless the answer is weighted. */
  zeroWeight: ReadonlySet<Instance> | undefined
  readonly answered = new Map<Instance, InstanceEndpoint | undefined>()
  readonly farther = new Map<Instance, Proximity>()

  get selected(): readonly Instance[] {
    return this.selection?.instances ?? []
  }

  /** Called for each attempt; the last one yields the answer. */
  readonly startAttempt = (context: DnsLookupContext): AnswerObserver => {
    this.context = context
    this.selection = undefined
    this.zeroWeight = undefined
    this.answered.clear()
    this.farther.clear()
    return this
  }

  onNode(node: Node): void {
    this.node = node
  }

  onSelected(selection: ServedInstances, datacenter: string): void {
    this.selection = selection
    this.datacenter = datacenter
  }

  onFarther(instances: readonly Instance[], preferred: Proximity): void {
    for (const instance of instances) this.farther.set(instance, preferred)
  }

  onWeighted(zeroWeight: readonly Instance[]): void {
    this.zeroWeight = new Set(zeroWeight)
  }

  onRecord(instance: Instance, endpoint: InstanceEndpoint | undefined): void {
    this.answered.set(instance, endpoint)
  }
}

interface TraceDeps {
  readonly responder: Pick<Responder, 'observe' | 'age' | 'profile'>
  readonly isTokenInvalid: () => boolean
}

/** Sends A, AAAA and SRV queries for a name through the responder, or a PTR query for a reverse name. */
export async function traceName(deps: TraceDeps, typed: string): Promise<NameTrace> {
  const { profile } = deps.responder
  const name = completeName(typed, profile)
  const labels = parseLabels(name)
  const parts = nameParts(labels, profile)
  const types = parts.kind === 'reverse' ? (['PTR'] as const) : (['A', 'AAAA', 'SRV'] as const)
  const results =
    labels === undefined || parts.kind === 'outside'
      ? []
      : await Promise.all(types.map(type => runQuery(deps, labels, type)))
  const answered = results.filter(({ hasRecords }) => hasRecords)
  const instances = new Map<string, TracedInstance>()
  for (const { type, hasRecords, recorder } of results)
    for (const instance of recorder.selected) {
      const key = `${instance.node.node}\0${instance.service.id}`
      const isLastResort = recorder.selection?.unhealthy.has(instance) === true
      const entry = instances.get(key) ?? { instance, isLastResort, types: [] }
      if (hasRecords && recorder.answered.has(instance)) {
        entry.types.push(type)
        entry.endpoint ??= recorder.answered.get(instance)
      }
      const nearer = recorder.farther.get(instance)
      if (nearer !== undefined) entry.nearer ??= nearer
      if (recorder.zeroWeight?.has(instance) === true) entry.hasZeroWeight = true
      instances.set(key, entry)
    }
  const found = results.find(({ recorder }) => recorder.selected.length > 0)?.recorder.datacenter ?? parts.datacenter
  const datacenter = found === profile.datacenter.toLowerCase() ? '' : found
  return {
    ...parts,
    name: name.toLowerCase(),
    types: answered.map(({ type }) => type),
    failure: failureOf(deps, parts, results),
    instances: [...instances.values()],
    serveCritical: results.map(({ recorder }) => recorder.selection?.appliedSetting).find(one => one !== undefined),
    isWeighted: results.some(({ recorder }) => recorder.zeroWeight !== undefined),
    node: results[0]?.recorder.node,
    datacenter,
    age: parts.kind === 'query' ? 0 : deps.responder.age(datacenter),
  }
}

type TracedQuery = Awaited<ReturnType<typeof runQuery>>

async function runQuery({ responder }: TraceDeps, labels: readonly string[], type: keyof typeof recordType) {
  const header = Buffer.alloc(headerSize)
  // One question.
  header.writeUInt16BE(1, 4)
  const name = labels.map(label => String.fromCharCode(label.length) + label).join('')
  const end = Buffer.from([0, 0, recordType[type], 0, recordClass.IN])
  const recorder = new Recorder()
  const answer = await responder.observe(
    Buffer.concat([header, Buffer.from(name, 'latin1'), end]),
    recorder.startAttempt,
  )
  return { type, recorder, code: answer.readUInt16BE(2) & 0xf, hasRecords: answer.readUInt16BE(6) > 0 }
}

function failureOf(deps: TraceDeps, { kind }: NameParts, results: readonly TracedQuery[]): NameTrace['failure'] {
  const failed = results.find(({ code }) => code === rcode.SERVFAIL)
  const forwarded = deps.responder.profile.recursionAvailable ? 'recursors' : undefined
  if (failed === undefined) return kind === 'outside' ? forwarded : undefined
  if (deps.isTokenInvalid()) return 'token'
  // An unknown address gets SERVFAIL too.
  return kind === 'reverse' && failed.recorder.context?.unavailable === false ? forwarded : 'no-data'
}
