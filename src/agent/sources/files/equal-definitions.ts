import type { CheckDefinition, ServiceDefinition } from '../../../config/index.js'
import { sameData } from '../../../lib/data/plain-data.js'
import { definitionFields } from '../../../model/catalog/service-fields.js'

/** Whether a registration equals the declaration of its service, apart from its health checks and its token. */
export const isEqualService = (declared: ServiceDefinition, registered: ServiceDefinition): boolean =>
  definitionFields.equal(declared, registered, declared.enableTagOverride ? ['mesh', 'tags'] : ['mesh'])
  && sameData(tagChecksOf(declared), tagChecksOf(registered))

export const isEqualCheck = (a: CheckDefinition, b: CheckDefinition): boolean => sameData(comparable(a), comparable(b))

const tagChecksOf = ({ tagChecks = [] }: ServiceDefinition) =>
  Object.fromEntries(tagChecks.map(({ tag, check }) => [tag, comparable(check)]))

/** `status` is only the initial one, and `written` has the spelling of the file or of the request. */
const comparable = ({ token: _token, status: _status, written: _written, ...rest }: CheckDefinition) => rest
