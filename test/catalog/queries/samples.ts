import type { QueryData, ServiceQuery } from '../../../src/catalog/index.js'

/** Builds the service part of a query from defaults and overrides. */
export const serviceQuery = (overrides: Partial<ServiceQuery> = {}): ServiceQuery => ({
  service: 'web',
  failover: { nearestN: 0, datacenters: null },
  onlyPassing: false,
  ignoreCheckIds: null,
  near: '',
  tags: null,
  nodeMeta: null,
  serviceMeta: null,
  connect: false,
  ...overrides,
})

interface QueryOverrides extends Partial<Omit<QueryData, 'template' | 'service'>> {
  readonly template?: Partial<QueryData['template']>
  readonly service?: Partial<ServiceQuery>
}

/** Builds a query from defaults and overrides; `template: {}` makes it a template. */
export const queryData = ({ template, service, ...overrides }: QueryOverrides): QueryData => ({
  id: '11111111-0000-4000-8000-000000000000',
  name: '',
  session: '',
  token: '',
  ttl: '',
  template: {
    type: template === undefined ? '' : 'name_prefix_match',
    regexp: '',
    removeEmptyTags: false,
    ...template,
  },
  service: serviceQuery(service),
  ...overrides,
})

/** The id of a numbered query. */
export const queryId = (number: number): string => `${String(number).padStart(8, '0')}-0000-4000-8000-000000000000`
