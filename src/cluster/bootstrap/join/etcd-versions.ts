import { MusterError } from '../../../lib/errors.js'
import { isOlderMinor } from '../../../store/etcd/supervisor/index.js'

/** The server or cluster that runs a version of etcd. Undefined: an earlier release of muster did not send it. */
interface Runs {
  readonly name: string
  readonly version: string | undefined
}

/** etcd admits no member that is older than its cluster. Returns the ETCD_VERSION error for such a pair. */
export function versionConflict(joining: Runs, cluster: Runs): MusterError | undefined {
  if (!isOlderMinor(joining.version ?? '', cluster.version ?? '')) return undefined
  return new MusterError(
    'ETCD_VERSION',
    `${joining.name} has etcd ${joining.version} and cannot join ${cluster.name}, which has etcd ${cluster.version}`,
    { status: 409, hint: 'install the same minor version of etcd on all servers' },
  )
}
