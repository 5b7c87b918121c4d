import { MusterError } from '../../lib/errors.js'
import { parseDuration, type Duration } from '../../lib/time/duration.js'
import type { Instance } from '../types.js'
import { runQuery, type QueryOutcome, type QueryRunner } from './execute.js'
import { isTemplate, type PreparedQuery } from './types.js'

/**
 * The client of a DNS query. Prepared queries with `Near: "_ip"` sort by its address. `subnet` is from the EDNS client
 * subnet option, if present.
 */
export interface QueryClient {
  readonly address: string
  readonly subnet?: string | undefined
  /** Whether the answering agent has `dns_config.serve_critical` for any service. */
  readonly withCritical?: boolean | undefined
  /** Whether one of its values is a percentage. */
  readonly withAllCritical?: boolean | undefined
}

/**
 * A prepared query result for DNS. `instances` are already filtered by health. DNS shuffles them unless `ordered` (by
 * round-trip time) is set. `ttl` defaults to the service TTL, and `datacenter` to the local one.
 */
export interface ResolvedQuery {
  readonly instances: readonly Instance[]
  readonly ttl?: Duration | undefined
  readonly ordered?: boolean
  readonly datacenter?: string | undefined
  /** Set if there are no instances, but the name is the parent of a query's dotted name. */
  readonly isParent?: boolean | undefined
  /** The unhealthy instances that the client has requested. */
  readonly critical?: readonly Instance[] | undefined
  /** Set if there are no instances, but a datacenter of the failover did not run the query. */
  readonly isIncomplete?: boolean | undefined
}

/** Whether a query below the name, also in the form `_NAME._PROTOCOL`, may have results for the caller. */
function isParent({ catalog, sees }: QueryRunner, name: string): boolean {
  const mayHaveResults = (query: PreparedQuery): boolean => {
    const { service, failover } = query.service
    if (isTemplate(query) || failover.nearestN > 0 || (failover.datacenters?.length ?? 0) > 0) return true
    return catalog.health.instances(service).some(instance => sees?.(query, instance) !== false)
  }
  return [name, name.replace(/\._[^.]+$/, '')].some(domain => catalog.queries.below(domain).some(mayHaveResults))
}

/** Resolves prepared queries for DNS. `nodeName` is the value of `_agent`. */
export function preparedQueries(runner: QueryRunner & { readonly nodeName: string }) {
  const named = (outcome: QueryOutcome): ResolvedQuery => ({
    instances: outcome.instances,
    ttl: outcome.query.ttl === '' ? undefined : parseDuration(outcome.query.ttl),
    ordered: outcome.ordered,
    ...(outcome.datacenter !== runner.datacenter && { datacenter: outcome.datacenter }),
    ...(outcome.critical && { critical: outcome.critical }),
    ...(outcome.failedDatacenters && { isIncomplete: true }),
  })
  return {
    resolve(nameOrId: string, client: QueryClient): ResolvedQuery | undefined | Promise<ResolvedQuery | undefined> {
      const run = {
        near: '',
        limit: 0,
        connect: false,
        agentNode: runner.nodeName,
        address: client.subnet ?? client.address,
        withCritical: client.withCritical === true,
        withAllCritical: client.withAllCritical === true,
      }
      try {
        const outcome = runQuery(runner, nameOrId, run)
        const result = (found: QueryOutcome | undefined): ResolvedQuery | undefined =>
          (found?.instances.length ?? 0) === 0 && isParent(runner, nameOrId)
            ? { instances: [], ttl: undefined, ...(found && named(found)), isParent: true }
            : found && named(found)
        return outcome instanceof Promise ? outcome.then(result) : result(outcome)
      } catch (error) {
        // DNS treats a template's ID as an unknown name.
        if (error instanceof MusterError && error.code === 'QUERY_IS_TEMPLATE') return undefined
        throw error
      }
    },
  }
}
