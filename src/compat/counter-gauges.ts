/** Counters that release 4b75d01 reported as gauges. The JSON form still lists their totals among `Gauges`. */
export const legacyGauges: ReadonlySet<string> = new Set(['cluster.calls', 'http.requests', 'http.requests_from_cache'])
