import { setMirrorExclusions } from '../../catalog/index.js'
import { text } from '../../lib/json/lenient.js'
import { MusterError } from '../../lib/errors.js'
import { count } from '../../lib/text/count.js'
import { keysPath, queryConsul, rowsOf } from './consul-client.js'
import { copyKeys, type KeyMirrorDeps } from './keys.js'
import { mirrorCause } from './cause.js'

/**
 * Takes a prefix out of the mirror, after a last copy of its keys. They can then be written and locked here.
 * @throws MusterError MIRROR_LOCKED while a lock could get a second holder, MIRROR_REFUSED, MIRROR_UNREACHABLE
 */
export async function excludePrefix(deps: KeyMirrorDeps, prefix: string, closed: AbortSignal): Promise<void> {
  const { catalog, source } = deps
  if (catalog.mirror.covers(prefix, true)) {
    const rows = await rowsOf(await queryConsul(source, `${keysPath(prefix)}?recurse&consistent`, 0, closed))
    const locked = rows.filter(({ Key, Session }) => text(Session) !== '' && catalog.mirror.covers(text(Key)))
    if (locked.length > 0)
      throw new MusterError(
        'MIRROR_LOCKED',
        `a prefix stays mirrored while Consul has ${count(locked.length, 'lock')} in it`,
        {
          hint: 'stop every program that uses the prefixes of mirror.kv_exclude in Consul',
        },
      )
    await copyKeys(deps, prefix, closed, rows)
  }
  await catalog.execute(
    setMirrorExclusions(excluded => [...new Set([...excluded, prefix])]),
    mirrorCause,
  )
}
