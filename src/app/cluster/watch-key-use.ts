import type { Agent } from '../../agent/index.js'
import type { Catalog } from '../../catalog/index.js'
import type { Member, Membership } from '../../cluster/index.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { errorMessage } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import type { ClusterDeps } from './deps.js'
import type { Identities } from './identity.js'
import type { KeyRecord } from '../startup/key-record.js'
import { updateKeyRecord } from '../startup/keyring-file.js'

type KeyUseDeps = Pick<ClusterDeps, 'settings' | 'nodeId' | 'clock' | 'log' | 'closers'> & {
  readonly identities: Identities
}

interface Sources {
  readonly agent: Pick<Agent, 'configuredSettings' | 'onReload'>
  readonly membership: Pick<Membership, 'members' | 'wanMembers'>
  readonly catalog: Pick<Catalog, 'loaded'>
}

const pollIntervalMs = 250

/** Records what the next start needs to decide about a changed `encrypt`. */
export function watchKeyUse(deps: KeyUseDeps, { agent, membership, catalog }: Sources): void {
  const { settings, nodeId, identities, clock, log, closers } = deps
  const { keyring } = identities.agent
  if (keyring === undefined) return
  let members: KeyRecord['members'] = 'unknown'
  const update = (): void => {
    try {
      updateKeyRecord(settings, (agent.configuredSettings ?? settings).encryption.encrypt, members)
    } catch (error) {
      log.warn('cannot record the use of the encryption key', { error: errorMessage(error) })
    }
  }
  const isOther = ({ id }: Member): boolean => !sameName(id, nodeId)
  const currentMembers = (): KeyRecord['members'] => {
    if (membership.members().some(isOther) || membership.wanMembers().some(isOther)) return 'seen'
    // Only a server's catalog shows that there are no other members.
    return settings.server && catalog.loaded ? 'never' : 'unknown'
  }
  const poll = (): void => {
    const previous = members
    if (previous !== 'seen') members = currentMembers()
    if (members !== previous) update()
  }
  agent.onReload(update)
  keyring.onChange(update)
  const task = untilClosed(async closed => {
    while (!closed.aborted && members !== 'seen') {
      poll()
      await pause(clock, pollIntervalMs, closed)
    }
  })
  closers.add('use of the encryption key', () => {
    task.close()
    poll()
    // The record may not have existed earlier, if the disk was full.
    update()
  })
}
