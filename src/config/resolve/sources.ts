import { dockerHostForms, parseDockerHost } from '../../lib/docker/endpoint.js'
import { platform } from '../../lib/platform/index.js'
import { quote } from '../read/key-diagnostic.js'
import type { SettingsReader } from './settings-reader.js'

export function resolveSources(reader: SettingsReader) {
  const host = reader.text('sources.docker.host')
  if (host !== '' && parseDockerHost(host) === undefined)
    reader.report('sources.docker.host', {
      code: 'bad-address',
      message: `the engine's address must be ${dockerHostForms.join(' or ')}, found ${quote(host)}`,
      hint: `e.g. "${platform.locations.dockerHost}"`,
    })
  return {
    docker: {
      enabled: reader.written('sources.docker') !== undefined && reader.written('sources.docker.enabled') !== false,
      /** '' means DOCKER_HOST, or else the standard socket. */
      host,
      registerAll: reader.flag('sources.docker.register_all'),
      internal: reader.flag('sources.docker.internal'),
      tags: reader.list('sources.docker.tags'),
      token: reader.text('sources.docker.token'),
    },
  }
}
