import { locateTargets, startsProgram } from '../../../checks/schema/index.js'
import type { CheckDefinition, ContainerHealth, ServiceDefinition, WrittenCheck } from '../../../config/index.js'
import { MusterError } from '../../../lib/errors.js'
import { portOf, readHttpUrl } from '../../../lib/http/http-url.js'
import type { Container } from './container.js'
import { isContainerTarget, type ContainerNetwork } from './endpoint.js'

/** Returns where the agent reaches a port inside the container, or the service's port. */
export type Locate = (inner: number | undefined, protocol?: string) => { readonly host: string; readonly port: number }

/** Completes targets without a host, such as `/health`, `:9090/ready` and `true`, which mean the container. */
export function locateCheck(check: WrittenCheck, locate: Locate): WrittenCheck {
  const result = locateTargets(check, (port, protocol) => {
    const found = locate(port, protocol)
    if (found.port > 0) return found
    throw new MusterError('missing-port', 'the check needs a port, but the service has none', {
      hint: 'set muster.port',
    })
  })
  if (check.args !== undefined)
    result.args = check.args.map(arg =>
      arg.replace(/\$SERVICE_(IP|PORT)\b/g, (_all, part) => String(locate(undefined)[part === 'IP' ? 'host' : 'port'])),
    )
  return result
}

/**
 * Limits a check to what its container could do itself, since labels come with images and the agent runs on the host.
 * A plain GET may go anywhere, but its response body is not recorded. Any other request must go to the container.
 * @throws MusterError if the check needs `enable_script_checks`
 */
export function confineCheck(check: CheckDefinition, network: ContainerNetwork): CheckDefinition {
  const { kind } = check
  if (startsProgram(kind.type))
    throw new MusterError('scripts-disabled', 'script checks from containers require enable_script_checks', {
      hint: 'use a HEALTHCHECK, which runs inside the container',
    })
  if (kind.type === 'os_service')
    throw new MusterError('scripts-disabled', 'os_service checks from containers require enable_script_checks', {
      hint: 'they read the state of units on the host; declare this check in a file',
    })
  if (kind.type !== 'http') return check
  const { body, headers, json } = kind.expect ?? {}
  const isPlain =
    ['GET', 'HEAD'].includes(kind.method)
    && kind.body === ''
    && Object.keys(kind.header).length === 0
    && (body ?? headers ?? json) === undefined
  const url = readHttpUrl(kind.url)
  const targetsContainer = url !== undefined && isContainerTarget(network, url.host, portOf(url))
  if (targetsContainer && (!isPlain || kind.disableRedirects))
    return { ...check, kind: { ...kind, disableRedirects: true } }
  if (isPlain) return { ...check, outputMaxSize: 0 }
  throw new MusterError(
    'foreign-target',
    'an HTTP check that sends or inspects more than a plain GET must target its own container',
    {
      hint: 'write the URL as a path, such as "/health"',
    },
  )
}

/** The container's state as a check. Undefined for a running container without a HEALTHCHECK. */
export function containerCheck(
  container: Container,
  service: ServiceDefinition,
  outputMaxSize: number,
): CheckDefinition | undefined {
  const result = resultOf(container)
  if (result === undefined) return undefined
  return {
    id: `container:${service.id}`,
    name: 'Container health',
    notes: '',
    serviceId: service.id,
    token: service.token,
    status: result.status,
    kind: { type: 'container', ...result },
    successBeforePassing: 0,
    failuresBeforeWarning: 0,
    failuresBeforeCritical: 0,
    outputMaxSize,
    written: {},
  }
}

function resultOf({ state, health }: Container): Omit<ContainerHealth, 'type'> | undefined {
  if (state !== 'running') return { status: 'critical', output: `The container is ${state}` }
  if (health === undefined) return undefined
  return {
    status: health.status === 'healthy' ? 'passing' : 'critical',
    output: `The container is ${health.status}${health.output === '' ? '' : `: ${health.output}`}`,
  }
}
