// `muster deploy -init`
import fs from 'node:fs'
import path from 'node:path'
import { ancestorsOf, newFleetFile } from '../../deploy/index.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { printable } from '../../lib/text/printable.js'
import type { AgentSelfJson } from '../../model/api/agent.js'
import { fleetFileName } from '../../model/fleet-file.js'
import { clientFlags } from '../api/client-settings.js'
import { readMirrorState } from '../../api-client/mirror-state.js'
import type { Invocation } from './invocation.js'

const ownFlags = ['init', 'dir', 'user', 'sudo', 'target', ...clientFlags.map(({ name }) => name)]

/** Changes no existing file, so it can be repeated to print the commands again. */
export async function init({ request, flags, client, io }: Invocation): Promise<number> {
  const unused = [...flags.values.keys()].find(name => !ownFlags.includes(name))
  if (unused !== undefined || request.commit !== undefined)
    throw new MusterError('USAGE', `${unused === undefined ? 'a commit' : `-${unused}`} has no meaning with -init`)
  const directory = path.resolve(io.cwd, request.directory ?? '')
  const orWarn =
    (what: string) =>
    (error: unknown): undefined => {
      if (!(error instanceof MusterError)) throw error
      io.err(`Warning: ${what}: ${printable(errorMessage(error))}\n`)
    }
  const file = path.join(directory, fleetFileName)
  const nearest = ancestorsOf(directory)
    .map(one => path.join(one, fleetFileName))
    .find(one => fs.existsSync(one))
  if (request.directory === undefined && nearest !== undefined && nearest !== file)
    throw new MusterError('DEPLOY_FILES', `this directory belongs to the fleet of ${nearest}`, {
      hint: 'run the command there; to start another fleet here, add -dir=.',
    })
  if (fs.existsSync(file)) io.out(`${fleetFileName} exists, and is unchanged.\n`)
  else {
    const state = await readMirrorState(client).catch(orWarn(`${fleetFileName} gets no cluster_id`))
    const text = newFleetFile(state?.ClusterID ?? '', request.access)
    fs.mkdirSync(directory, { recursive: true })
    fs.writeFileSync(file, text, { flag: 'wx' })
    io.out(`Wrote ${fleetFileName}.\n`)
  }
  if (!fs.existsSync(path.join(directory, 'common'))) {
    fs.mkdirSync(path.join(directory, 'common'))
    fs.writeFileSync(path.join(directory, 'common/.gitkeep'), '')
    io.out('Created common/, whose files every host gets.\n')
  }
  io.out('Commit your files, and then run "muster deploy".\n')
  const self = await client
    .get<AgentSelfJson>('/v1/agent/self')
    .catch(orWarn("replace NODE below with the agent's node name"))
  io.out(
    self?.DebugConfig?.ACLsEnabled === false
      ? 'The cluster has no ACLs, so deployments need no token.\n'
      : tokenCommands(self?.Config.NodeName ?? 'NODE'),
  )
  return 0
}

const tokenCommands = (node: string): string => `
A management token can deploy. To give other accounts and CI a token for this agent, run these commands:

muster acl policy create -name deploy -rules - <<'EOF'
agent_prefix "" { policy = "read" }
node_prefix "" { policy = "read" }
service_prefix "" { policy = "read" }
session ${printable(JSON.stringify(node))} { policy = "write" }
key "muster/deploy/.lock" { policy = "write" }
EOF
muster acl token create -description deploy -policy-name deploy -token-sink-file ~/deploy.token

They then deploy with -token-file ~/deploy.token, or with that path in MUSTER_HTTP_TOKEN_FILE.
`
