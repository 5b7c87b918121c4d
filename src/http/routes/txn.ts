import { filtering, runInSlices } from '../../lib/async/in-slices.js'
import { AclFilter } from '../../policy/index.js'
import {
  isWriteOp,
  nodesOf,
  plannedWrites,
  readTransaction as answerFrom,
  readsTree,
  runTransaction,
  type CatalogReads,
  type TxnOp,
  type TxnOutcome,
  type TxnResult,
  denialOf,
  isResultVisible,
} from '../../catalog/index.js'
import { builtResponse, hintHeaders, type ApiResponse } from '../response/api-response.js'
import type { HeaderList } from '../header-list.js'
import { lockErrorText } from '../response/rejections.js'
import type { RouteDeps } from '../deps.js'
import { freshness } from '../parameters.js'
import { readOptionsOf } from '../reads/read-options.js'
import type { ApiRequest, Route } from '../route.js'
import { findOverride } from './catalog-overrides.js'
import { readTransaction } from '../request/txn-body.js'
import { resultJson } from '../serializers/txn-json.js'
import { jsonList, jsonType, type ResponseContent } from '../response/body-serializer.js'
import { itemBytes } from '../response/work-queue.js'
import { layoutLength } from '../response/json-layout.js'

/** Bytes charged for a result that the caller cannot read: it costs work, but its real size must not leak. */
const hiddenResultSize = 100

export const txnRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/txn',
    accepts: 'forwarded',
    PUT: {
      summary: 'Run a transaction',
      parameters: freshness,
      body: 'A list of operations on keys (`KV`), nodes (`Node`), services (`Service`) and checks (`Check`).',
      requires: { checkedByHandler: '`read` or `write` on the key, node or service of each operation' },
      filtersBy: ['key', 'node', 'service'],
      handler: request => transact(deps, request),
    },
    bodyLimit: ({ limits }) => Math.max(limits.txnMaxReqLen, limits.kvMaxValueSize),
  },
]

async function transact(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, settings, reads, queueMemory } = deps
  const { limits, datacenter } = settings()
  const ops = readTransaction(request.body, limits.kvMaxValueSize, request.consul.maxTxnOperations)
  const isWrite = ops.some(isWriteOp)
  const hints = new Set<string | undefined>()
  const authorize = (op: TxnOp, state: CatalogReads): string | undefined => {
    const denial = denialOf(request.caller, op, state)
    if (denial !== undefined) hints.add(denial.hint)
    return denial && (request.consul.denial(denial.disclosed) ?? denial).message
  }
  const aclFilter = AclFilter.of(request.caller, request.filtersBy)
  const limit = {
    maxBytes: limits.txnMaxResponseBytes,
    sizeOf: (result: TxnResult): number =>
      isResultVisible(result, aclFilter) ? resultSize(result, datacenter, request.pretty) : hiddenResultSize,
  }
  const reworded = ({ opIndex, what }: { readonly opIndex: number; readonly what: string }) => {
    const op = ops[opIndex]
    return { opIndex, what: op?.kind === 'kv' ? lockErrorText(request.consul, what, op.session) : what }
  }
  const respond = async (outcome: TxnOutcome, extra?: object, headers: HeaderList = []): Promise<ApiResponse> => {
    const visible =
      'errors' in outcome
        ? { errors: outcome.errors.map(reworded) }
        : { results: await runInSlices(filtering(outcome.results, one => isResultVisible(one, aclFilter))) }
    const hint = hintHeaders('errors' in outcome && hints.size > 0 ? [...hints].join(' | ') : undefined)
    // The limits were checked before the commit; an applied transaction always gets its results.
    const content = txnContent(visible, datacenter, isWrite, extra)
    return builtResponse(await reads.serialize(request, content, Infinity), [...headers, ...hint])
  }
  const treeKeys = ops.filter(readsTree).reduce((sum, { data }) => sum + catalog.kv.countBelow(data.key), 0)
  if (!isWrite) {
    const { queryMeta, headers } = await prepareRead(deps, request)
    const outcome = await reads.collect(
      request,
      answerFrom(catalog, ops, authorize, limit),
      treeKeys * itemBytes.capturedKey,
    )
    return respond(outcome, queryMeta, headers)
  }
  const nodes = ops.flatMap(op => nodesOf(catalog, op))
  const override = await findOverride(deps, request.caller, nodes, () => plannedWrites(catalog, ops, authorize))
  if (override !== undefined) {
    hints.add(override.error.hint)
    return respond({ errors: [{ opIndex: override.opIndex, what: override.error.message }] })
  }
  const release = queueMemory.reserve(request.client, treeKeys * itemBytes.decodedKey)
  return runTransaction(catalog, ops, authorize, limit, request.cause).then(respond).finally(release)
}

/** Waits for the consistency that a read-only transaction requests, and returns the metadata of its response. */
async function prepareRead({ catalog, settings, membership, lastContact }: RouteDeps, request: ApiRequest) {
  const { consistency } = readOptionsOf({ settings, lastContact }, request)
  if (consistency !== 'stale') await catalog.barrier({ requireQuorum: consistency === 'consistent' })
  const knownLeader = membership.leader() !== ''
  const queryMeta = {
    Index: catalog.revision,
    LastContact: lastContact(),
    KnownLeader: knownLeader,
    ConsistencyLevel: consistency,
    NotModified: false,
    Backend: 0,
  }
  const headers = ['X-Consul-Knownleader', String(knownLeader), 'X-Consul-Lastcontact', String(queryMeta.LastContact)]
  return { queryMeta, headers }
}

/** Returns a transaction's response content. `extra` holds additional members of the object. */
function txnContent(outcome: TxnOutcome, datacenter: string, isReserved: boolean, extra: object = {}): ResponseContent {
  if ('errors' in outcome) {
    const Errors = outcome.errors.map(({ opIndex, what }) => ({ OpIndex: opIndex, What: what }))
    return { status: 409, type: jsonType, bytes: Buffer.from(JSON.stringify({ Results: null, Errors, ...extra })) }
  }
  const after = `,${JSON.stringify({ Errors: null, ...extra }).slice(1)}`
  const retainedBytes = isReserved ? 0 : outcome.results.reduce((sum, result) => sum + memoryOf(result), 0)
  return {
    ...jsonList(outcome.results, one => resultJson(one, datacenter)),
    before: '{"Results":',
    after,
    retainedBytes,
  }
}

const memoryOf = (result: TxnResult): number =>
  result.kind === 'kv' ? itemBytes.decodedKey + result.entry.value.length : itemBytes.reference

/** Estimates the bytes that a result adds to the response, without encoding a KV value. */
function resultSize(result: TxnResult, datacenter: string, pretty: boolean): number {
  const json = resultJson(result.kind === 'kv' ? { ...result, withValue: false } : result, datacenter)
  const value = result.kind === 'kv' && result.withValue ? (result.entry.value.length * 4) / 3 : 0
  return value + (pretty ? layoutLength(Buffer.from(json)) : json.length)
}
