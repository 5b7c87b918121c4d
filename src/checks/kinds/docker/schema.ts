import { isNonEmpty } from '../../../lib/data/non-empty.js'
import { list, string } from '../../../lib/json/decoders.js'
import type { KindOf, PollTiming } from '../../schema/kind.js'
import { pollTiming, timingValidators } from '../../schema/options.js'

export interface DockerOptions extends PollTiming {
  readonly type: 'docker'
  readonly containerId: string
  /** '' for none. */
  readonly shell: string
  readonly args: readonly string[]
}

const noArgs: readonly never[] = Object.freeze([])

/** Runs a command inside a container. */
export const docker: KindOf<DockerOptions> = {
  name: 'docker',
  targets: ['docker_container_id'],
  example: { docker_container_id: 'f972c95ebf0e', args: ['/check'], shell: '/bin/sh', interval: '10s' },
  keys: {
    docker_container_id: {
      value: 'text',
      description: 'Run `args` inside this container.',
      api: ['DockerContainerID', 'docker_container_id'],
    },
    dockercontainerid: {
      value: 'text',
      description: 'Alias of `docker_container_id`.',
      aliasOf: 'docker_container_id',
    },
    shell: { value: 'text', description: 'Shell inside the container.', default: '', api: ['Shell'] },
  },
  polled: true,
  startsProgram: true,
  variantOf: 'script',
  isSelected: isKeySet => isKeySet('docker_container_id') && isKeySet('args'),
  validateIncomplete({ docker_container_id: container }, diagnostics) {
    if (!isNonEmpty(container)) return false
    diagnostics.error(
      [],
      'missing-args',
      'the check names a container but no program to run in it',
      'set "args" to a list such as ["/path/to/program"]',
    )
    return true
  },
  options: written => ({
    type: 'docker',
    containerId: written.docker_container_id ?? '',
    shell: written.shell ?? '',
    args: written.args ?? noArgs,
    ...pollTiming(written),
  }),
  storedOptions: { containerId: string, shell: string, args: list(string), ...timingValidators },
}
