import { setImportRecord } from '../../../catalog/index.js'
import type { ImportRecordJson } from '../../../model/api/operator.js'
import type { RouteDeps } from '../../deps.js'
import { decodeBody, struct } from '../../request/decode.js'
import { json } from '../../response/api-response.js'
import type { Route } from '../../route.js'
import { integer, list, string } from '../../../lib/json/decoders.js'

const record = struct({ Sources: list(struct({ IDs: list(string), Objects: string })), ModifyIndex: integer })

/** The record decides which tokens an import deletes, and confirms guessed names of any kind. */
const requires = { resource: 'acl', access: 'write' } as const

export const operatorImportRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/operator/imports',
    accepts: 'forwarded',
    GET: {
      summary: 'Read the import record',
      details:
        '`muster import` records here what it has copied, for `-prune`. Each of the `Sources` has the `IDs` that identify a cluster, and opaque fingerprints of its `Objects`.',
      requires,
      filtersBy: 'nothing',
      handler: async () => {
        await deps.catalog.barrier()
        const { sources = [], modified = 0 } = deps.catalog.imports.get() ?? {}
        return json({
          Sources: sources.map(({ ids, objects }) => ({ IDs: ids, Objects: objects })),
          ModifyIndex: modified,
        } satisfies ImportRecordJson)
      },
    },
    PUT: {
      summary: 'Replace the import record',
      details: 'Returns false, and changes nothing, unless `ModifyIndex` is that of the current record.',
      body: 'The complete record, as returned by a read.',
      requires,
      filtersBy: 'nothing',
      handler: async ({ body }) => {
        const { Sources = [], ModifyIndex = 0 } = decodeBody(body, record)
        const sources = Sources.map(({ IDs = [], Objects = '' }) => ({ ids: IDs, objects: Objects }))
        return json((await deps.catalog.execute(setImportRecord(sources, ModifyIndex))).result)
      },
    },
  },
]
