import { tokens, type Clients } from '../machine/clients.js'
import { privateWord } from '../machine/definitions.js'
import { checkId, isPrivateId, type Instance, type State } from '../model/state.js'
import { agentChecks, type ListedCheck } from './checks.js'
import { Violation } from './violation.js'

/** The token may read the targets of these aliases, and such a target may itself mirror the private service. */
function permittedAliasIds(container: Instance): string[] {
  return container.checks
    .filter(check => check.kind === 'alias' && !isPrivateId(check.target))
    .map(check => checkId(container, check))
}

/** No label lets the token of the containers read an output of the private service. */
export async function requirePrivacy(clients: Clients, state: State): Promise<void> {
  const containers = state.instances.filter(({ source }) => source === 'label')
  if (!state.hasAcls || containers.length === 0) return
  const inCatalog = await clients.get<ListedCheck[]>('/v1/health/state/any', tokens.containers)
  const onAgent = await agentChecks(clients, tokens.containers)
  for (const { CheckID, ServiceID, Output } of [...inCatalog, ...onAgent]) {
    const container = containers.find(({ id }) => id === ServiceID)
    if (container === undefined || !Output.includes(privateWord)) continue
    if (!permittedAliasIds(container).includes(CheckID))
      throw new Violation('privacy', `the token of the containers reads "${Output}" in ${CheckID}`)
  }
}
