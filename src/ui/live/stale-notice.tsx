import { useEffect, useState } from 'preact/hooks'
import { request, withQuery } from '../api.js'
import { clockText } from '../components/time.js'
import { datacenter } from '../route.js'
import { texts } from '../texts.js'
import { disconnection, useLive } from './live.js'
import { isOutage } from './outage.js'

/** Says on every page that its data is old, and why. Also sets `isOutage`. */
export function StaleNotice() {
  const dc = datacenter.value
  const leader = useLive<string>(withQuery('/v1/status/leader', { dc }))
  const hasNoServer = leader.state === 'refused' && leader.status >= 500
  const hasNoLeader = hasNoServer || (leader.state === 'ready' && leader.data === '')
  const [lastConfirmed, setLastConfirmed] = useState<number>()
  useEffect(() => {
    isOutage.value = hasNoLeader
    setLastConfirmed(undefined)
    if (hasNoLeader) lastContactWithLeader(dc).then(setLastConfirmed, () => undefined)
  }, [hasNoLeader, dc])
  const lost = disconnection.value
  if (lost !== undefined) {
    const since = clockText(lost.since)
    return (
      <Notice
        text={lost.rejection === undefined ? texts.lost.since(since) : texts.lost.rejected(since, lost.rejection)}
      />
    )
  }
  if (!hasNoLeader) return null
  const cause = hasNoServer ? texts.outage.noServer : texts.outage.noLeader
  const time = lastConfirmed === undefined ? undefined : clockText(lastConfirmed)
  return <Notice text={`${cause} ${texts.outage.old(time)}`} />
}

function Notice({ text }: { readonly text: string }) {
  return (
    <div class="notice stale-note" role="alert">
      {text}
    </div>
  )
}

/** Returns the time in Unix milliseconds, from the header of a read that matches nothing. */
async function lastContactWithLeader(dc: string): Promise<number | undefined> {
  const { headers } = await request('GET', withQuery('/v1/catalog/nodes?stale&node-meta=-:-', { dc }))
  const time = Date.now() - Number(headers.get('X-Consul-LastContact'))
  // An agent that has never had contact reports a huge age.
  return time > 0 ? time : undefined
}
