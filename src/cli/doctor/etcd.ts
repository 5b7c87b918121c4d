import { MusterError, errorMessage } from '../../lib/errors.js'
import { assertRoleSupported } from '../../config/index.js'
import { etcdVersion } from '../../store/etcd/supervisor/index.js'
import type { DoctorResult, DoctorContext } from './types.js'

/** Checks that the etcd executable is available. Only servers that use the etcd engine need it. */
export async function examineEtcd({ settings }: DoctorContext): Promise<readonly DoctorResult[]> {
  const { program } = settings.etcd
  try {
    assertRoleSupported(settings)
    if (settings.engine !== 'etcd') return []
    return [{ topic: 'etcd', state: 'good', message: `${program} is version ${await etcdVersion(program)}` }]
  } catch (error) {
    const remedy = error instanceof MusterError ? error.hint : undefined
    return [{ topic: 'etcd', state: 'bad', message: errorMessage(error), remedy }]
  }
}
