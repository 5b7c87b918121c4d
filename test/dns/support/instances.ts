import type { RegisterRequest } from '../../../src/catalog/index.js'
import type { Reply } from './dns-client.js'

/** `eu/a` is the zone `a` of the region `eu`. */
export function localityOf(text: string): { region: string; zone: string } {
  const [region = '', zone = ''] = text.split('/')
  return { region, zone }
}

export interface Sample {
  /** The node's locality. */
  readonly at?: string
  /** The status of the instance's own check. */
  readonly status?: string
  /** The ID of one more check, which is critical. */
  readonly failing?: string
  readonly service?: RegisterRequest['service']
}

/** An instance of `web` on the node `nN` with the address 10.0.0.N. */
export const web = (n: number, { at, status = 'passing', failing, service }: Sample = {}): RegisterRequest => ({
  node: `n${n}`,
  address: `10.0.${n >> 8}.${n & 255}`,
  ...(at !== undefined && { locality: localityOf(at) }),
  service: { id: 'web', name: 'web', ...service },
  checks: [
    { name: 'c', status, serviceId: 'web' },
    ...(failing === undefined
      ? []
      : [{ id: failing, name: failing, status: 'critical', serviceId: failing.endsWith(':web') ? 'web' : '' }]),
  ],
})

/** The data of the records, with `N` for the address or name of the node `nN`; or the status if there is none. */
export const shortAnswer = ({ answers, rcode }: Reply): string =>
  answers
    .map(answer => answer.split(' ').at(-1) ?? '')
    .map(data => data.replace(/^10\.0\.0\.|^n(\d+)\.node.*/, '$1'))
    .sort()
    .join(' ') || rcode
