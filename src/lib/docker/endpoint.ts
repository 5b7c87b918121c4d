import { MusterError } from '../errors.js'

export type DockerEndpoint = { readonly socketPath: string } | { readonly host: string; readonly port: number }

const standardHost = 'unix:///var/run/docker.sock'

/** Returns the first address that is set, or else the standard socket. */
export const dockerHost = (...choices: readonly (string | undefined)[]): string =>
  choices.find(choice => choice !== undefined && choice !== '') ?? standardHost

/** Parses `unix://PATH`, `tcp://HOST:PORT` or `http://HOST:PORT`. Returns undefined for anything else. */
export function parseDockerHost(text: string): DockerEndpoint | undefined {
  if (/^unix:\/\/./.test(text)) return { socketPath: text.slice('unix://'.length) }
  const asHttp = text.replace(/^tcp:/, 'http:')
  if (!asHttp.startsWith('http://') || !URL.canParse(asHttp)) return undefined
  // URL drops port 80, which is not the default here.
  const port = /:(\d+)(?:\/|$)/.exec(asHttp)?.[1] ?? 2375
  return { host: new URL(asHttp).hostname.replace(/^\[|\]$/g, ''), port: Number(port) }
}

/**
 * Parses a DOCKER_HOST value, defaulting to the standard socket.
 * @throws MusterError DOCKER_HOST
 */
export function dockerEndpoint(text: string | undefined): DockerEndpoint {
  const endpoint = parseDockerHost(dockerHost(text))
  if (endpoint !== undefined) return endpoint
  throw new MusterError('DOCKER_HOST', `DOCKER_HOST is "${text ?? ''}": unix://PATH and tcp://HOST:PORT are understood`)
}
