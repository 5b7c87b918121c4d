// Selects the API registrations that a config file can take over.
import fs from 'node:fs/promises'
import { exportedFile, whyNotExportable, type ServiceDefinition } from '../config/index.js'
import { mapping, runInSlices } from '../lib/async/in-slices.js'
import { MusterError } from '../lib/errors.js'
import type { AgentApi } from './api.js'
import { DeclaredIndex } from './reconcile/declared-index.js'
import { apiKind } from './sources/api/kind.js'
import { fileKind } from './sources/files/kind.js'

type ExportSource = Pick<AgentApi, 'services' | 'checks' | 'checksOfService' | 'declared' | 'settings' | 'expansion'>

/** The tokens that sync a service without a token of its own, from a file and from the API. */
interface FallbackTokens {
  readonly enforced: boolean
  readonly configFileToken: string
  readonly defaultToken: string
}

interface ServiceExport {
  /** '' if there is no service to export. */
  readonly text: string
  readonly variables: readonly string[]
  readonly skipped: readonly string[]
  readonly warnings: readonly string[]
}

/** @throws MusterError AGENT_FILE_EMPTIED (409) */
export async function exportServices(agent: ExportSource, tokens: FallbackTokens): Promise<ServiceExport> {
  await assertNoEmptiedFile(agent)
  const files = new DeclaredIndex(fileKind, agent.declared)
  const candidates = await runInSlices(
    mapping(
      apiServices(agent),
      service => ({
        service,
        reason: whyDuplicate(files, service) ?? whyNotExportable(service, agent.settings),
      }),
      1,
    ),
  )
  const services = candidates.filter(({ reason }) => reason === undefined).map(({ service }) => service)
  const skipped = candidates.flatMap(({ service, reason }) =>
    reason === undefined ? [] : [`service "${service.id}" is not exported: ${reason}`],
  )
  const { text, variables } = await exportedFile(
    await runInSlices(mapping(services, service => withNeededTokens(service, tokens), 1)),
    agent.expansion,
  )
  const warnings = [...services.flatMap(service => takeoverWarnings(service, tokens)), ...otherCheckWarnings(agent)]
  return { text: services.length === 0 ? '' : text, variables, skipped, warnings }
}

/** A shell empties the target of `>` first. A new export there would deregister the services of the last one. */
async function assertNoEmptiedFile({ declared }: ExportSource): Promise<void> {
  for (const file of new Set(Array.from(declared.services.values(), ({ origin }) => origin.file))) {
    const found = await fs.stat(file).catch(() => undefined)
    if (found?.size === 0)
      throw new MusterError(
        'AGENT_FILE_EMPTIED',
        `${file} is now empty, and an export to it would remove its services`,
        {
          status: 409,
          hint: 'its services are still running; restore the file, and export to a file with a new name',
        },
      )
  }
}

/** Each has its current checks: clients may have added and removed some since they registered the service. */
const apiServices = (agent: ExportSource): readonly ServiceDefinition[] =>
  [...agent.services().values()]
    .filter(({ origin }) => origin.source === apiKind)
    .map(({ definition }) => ({
      ...definition,
      checks: agent
        .checksOfService(definition.id)
        .filter(({ origin }) => origin.source === apiKind)
        .flatMap(check => check.definition ?? []),
    }))
    .sort((a, b) => (a.id < b.id ? -1 : 1))

function whyDuplicate(files: DeclaredIndex, { id, checks }: ServiceDefinition): string | undefined {
  if (!files.service(id) && !checks.some(check => files.check(check.id))) return undefined
  return 'a file already declares the service or one of its checks; edit that file, and run "muster reload"'
}

/** A file needs no token without ACLs, or where the agent would use the same token anyway. */
function withNeededTokens(
  service: ServiceDefinition,
  { enforced, configFileToken }: FallbackTokens,
): ServiceDefinition {
  const needed = (token: string, implied: string): string => (enforced && token !== implied ? token : '')
  return {
    ...service,
    token: needed(service.token, configFileToken),
    checks: service.checks.map(check => ({ ...check, token: needed(check.token, service.token) })),
  }
}

function takeoverWarnings({ id, name, token }: ServiceDefinition, tokens: FallbackTokens): readonly string[] {
  if (token !== '' || tokens.configFileToken === tokens.defaultToken) return []
  return [
    `service "${id}" was registered without a token; in a file it uses acl.tokens.config_file_service_registration, which needs service:write on "${name}"`,
  ]
}

const otherCheckWarnings = (agent: ExportSource): readonly string[] =>
  [...agent.checks().values()]
    .filter(({ origin, definition }) => origin.source === apiKind && definition !== undefined)
    .filter(({ serviceId }) => agent.services().get(serviceId)?.origin.source !== apiKind)
    .map(({ id }) => `check "${id}" stays registered through the API, because it belongs to no exported service`)
