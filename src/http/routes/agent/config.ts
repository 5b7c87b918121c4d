import { runInSlices, type Work } from '../../../lib/async/in-slices.js'
import { MusterError } from '../../../lib/errors.js'
import { flattenSettings, formatOriginPosition, readRedactedFile, withoutSecrets } from '../../../config/index.js'
import type { AgentConfigJson, SettingJson } from '../../../model/api/config.js'
import { agentRead } from '../../access/agent-requirements.js'
import { ConfigFilter } from '../../access/config-filter.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import type { ApiRequest, Route } from '../../route.js'
import { configFileJson, reloadSummaryJson, reloadJson } from '../../serializers/reload-json.js'

/** `/v1/agent/config`: the agent's configuration, the content of its files, and its individual settings. */
export const agentConfigRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/config',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show configuration files and reloads',
      details:
        'Omits files and changes that describe services, checks, keys, queries or ACL objects which the token cannot read.',
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: async ({ caller }) => json(await runInSlices(configuration(deps, new ConfigFilter(caller, deps.agent)))),
    },
  },
  {
    path: '/v1/agent/config/file',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show the text of a configuration file',
      details:
        'Includes its diagnostics. Secrets are masked with asterisks, and so are comments unless the token can read all keys. `Text` is empty if the file contains a NUL character, because its secrets cannot be masked.',
      parameters: { path: 'One of the files that `/v1/agent/config` lists. Required.' },
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: request => file(deps, request),
    },
  },
  {
    path: '/v1/agent/config/settings',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'List all settings and where they are set',
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: () => json(settingsInEffect(deps)),
    },
  },
]

function* configuration({ agent, settings }: RouteDeps, filter: ConfigFilter): Work<AgentConfigJson> {
  // Read before the first yield, so that all parts are of the same reload.
  const { configPaths, files, lastReload, reloads, expansion } = agent
  const redacted = withoutSecrets(settings())
  return {
    Paths: configPaths,
    Files: filter.files(files).map(configFileJson),
    LastReload: yield* reloadJson(filter.reload(lastReload), expansion),
    Reloads: reloads.map(reloadSummaryJson),
    Settings: Object.fromEntries(flattenSettings(redacted).map(({ key, value }) => [key, masked(agent, value)])),
  }
}

const masked = ({ expansion }: RouteDeps['agent'], value: unknown): unknown =>
  expansion.secrets.maskAll(value ?? null, { numbers: true })

/** Returns each setting's config key, value and file position. The position is '' for defaults and flags. */
const settingsInEffect = ({ agent, settings }: RouteDeps): readonly SettingJson[] =>
  flattenSettings(withoutSecrets(settings())).map(({ key, value }) => {
    const at = agent.settingOrigin(key)
    return { Key: key, Value: masked(agent, value), Origin: at === undefined ? '' : formatOriginPosition(at) }
  })

/** Serves only the agent's config files: agent:read must not grant access to the rest of the disk. */
async function file({ agent }: RouteDeps, { query, caller }: ApiRequest): Promise<ApiResponse> {
  const path = query.first('path')
  const filter = new ConfigFilter(caller, agent)
  const known = filter.files(agent.files).find(one => one.path === path)
  const redacted = known && (await readRedactedFile(known, { masksComments: !filter.readsAllKeys }))
  // A file that changed since it was loaded may declare anything.
  if (
    known === undefined
    || redacted === undefined
    || (redacted.hash !== known.hash && !filter.canReadText(redacted.text))
  ) {
    throw new MusterError('HTTP_NO_FILE', `"${path}" is not a readable configuration file`, {
      status: 404,
      hint: '/v1/agent/config lists the files that this token can read',
    })
  }
  return json({ ...configFileJson(known), Text: redacted.text, Cut: redacted.cut })
}
