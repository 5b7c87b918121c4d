import type { AgentSelfJson } from '../../model/api/agent.js'
import { useLive } from '../live/live.js'
import { datacenter, linkTo } from '../route.js'

/** Links a position such as `conf/web3.json:4` or `conf/web3.json:4:7` to that line. */
export function OriginLink({ origin }: { readonly origin: string }) {
  const [, file = origin, line] = /^(.*?):(\d+)(?::\d+)?$/.exec(origin) ?? []
  return (
    <a href={linkTo(['files'], { file, line })}>
      <code>{origin}</code>
    </a>
  )
}

/** A position in the servers' files. Only a server links it, since another agent may have a file of that name. */
export function ServerOrigin({ origin }: { readonly origin: string }) {
  const self = useLive<AgentSelfJson>('/v1/agent/self')
  const isOwnFile = self.state === 'ready' && self.data.Config.Server && datacenter.value === ''
  return isOwnFile ? <OriginLink origin={origin} /> : <code>{origin}</code>
}
