import type { ScriptedContainerSpec } from '../../../support/scripted-engine.js'
import { checkId, otherNode, privateName } from '../model/state.js'
import type { Check, DnsSettings, Instance, Status } from '../model/state.js'

const innerPort = 80

/** Only the checks of the private service have this word in their output. */
export const privateWord = 'confidential'

export const outputOf = ({ name, id }: Instance): string => (name === privateName ? `${privateWord} ${id}` : id)

/** What the application of an instance reports to a TTL check. */
export const reportedStatus = (instance: Instance, check: Check): Status =>
  instance.isUp && 'result' in check ? check.result : 'critical'

function kindKeys(instance: Instance, check: Check): object {
  switch (check.kind) {
    case 'http':
      return { http: `/${check.key}`, interval: '1s' }
    case 'tcp':
      return { tcp: true, interval: '1s' }
    case 'ttl':
      return { ttl: '24h' }
    case 'alias':
      if (instance.source === 'api') return { AliasService: check.target, AliasNode: check.node }
      return { alias_service: check.target, alias_node: check.node }
  }
}

function checkDefinition(instance: Instance, check: Check): object {
  return {
    [instance.source === 'api' ? 'CheckID' : 'id']: check.idForm === 'explicit' ? checkId(instance, check) : undefined,
    notes: check.key,
    advisory: check.isAdvisory,
    ...kindKeys(instance, check),
  }
}

function taggedAddresses({ lanAddress, wanAddress, port }: Instance): object | undefined {
  if (lanAddress === undefined && wanAddress === undefined) return undefined
  return {
    lan_ipv4: lanAddress === undefined ? undefined : { address: lanAddress, port },
    wan_ipv4: wanAddress === undefined ? undefined : { address: wanAddress, port },
  }
}

/** The service as a file has it. The API accepts the same keys, except those of a check's ID and of an alias. */
export function serviceDefinition(instance: Instance): object {
  return {
    id: instance.id,
    name: instance.name,
    address: instance.address,
    tagged_addresses: taggedAddresses(instance),
    port: instance.port,
    priority: instance.priority,
    weights: instance.weights,
    checks: instance.checks.map(check => checkDefinition(instance, check)),
  }
}

export function containerSpec(instance: Instance): ScriptedContainerSpec {
  const service = { ...serviceDefinition(instance), address: undefined, port: innerPort }
  const binding = instance.address === undefined ? instance.port : `${instance.address}:${instance.port}`
  return { labels: { 'muster.service': JSON.stringify(service) }, ports: { [`${innerPort}/tcp`]: [binding] } }
}

export function catalogRegistration(instance: Instance): object {
  return {
    Node: otherNode.name,
    Address: otherNode.address,
    Service: {
      ID: instance.id,
      Service: instance.name,
      Address: instance.address,
      TaggedAddresses: taggedAddresses(instance),
      Port: instance.port,
      Priority: instance.priority,
      Weights: instance.weights,
    },
    Checks: instance.checks.map(check => ({
      CheckID: checkId(instance, check),
      Name: check.key,
      ServiceID: instance.id,
      Status: reportedStatus(instance, check),
      Output: outputOf(instance),
    })),
  }
}

export function dnsConfig({ onlyPassing, serveCritical, weighted }: DnsSettings): object {
  const written = Object.entries(serveCritical).map(([name, value]) => [name, value === true ? true : `${value}%`])
  return { only_passing: onlyPassing, serve_critical: Object.fromEntries(written) as object, weighted }
}
