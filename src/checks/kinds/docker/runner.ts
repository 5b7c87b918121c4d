import { errorMessage } from '../../../lib/errors.js'
import { fieldsOf } from '../../../lib/data/plain-data.js'
import { dockerJson, dockerRequest } from '../../../lib/docker/client.js'
import { dockerEndpoint, type DockerEndpoint } from '../../../lib/docker/endpoint.js'
import { DockerFrames } from './frames.js'
import { TailBuffer } from '../../../lib/process/tail-buffer.js'
import type { CheckResult, PolledKind } from '../../types.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'
import { critical, timeoutText } from '../../results.js'

type Options = Parameters<PolledKind<'docker'>['run']>[0]

/**
 * Runs a command in a container: exit code 0 is passing, 1 warning, anything else critical. Uses DOCKER_HOST or the
 * standard socket.
 */
export const docker: PolledKind<'docker'> = {
  type: 'docker',
  async run(options, { signal, outputMaxSize, secrets }) {
    const stop = new AbortController()
    const outcome = await withDeadline<CheckResult>(signal, options.timeout, done => {
      execInContainer(options, new TailBuffer(outputMaxSize, secrets), stop.signal).then(done, (error: unknown) => {
        done(critical(`docker: ${errorMessage(error)}`))
      })
      return () => {
        stop.abort()
      }
    })
    if (outcome !== 'timeout' && outcome !== 'aborted') return outcome
    const after = timeoutText(options)
    return critical(`Timed out (${after}) running check in container ${options.containerId}`)
  },
}

async function execInContainer(options: Options, output: TailBuffer, signal: AbortSignal): Promise<CheckResult> {
  const endpoint = dockerEndpoint(process.env.DOCKER_HOST)
  const exec = await createExec(endpoint, options, signal)
  const frames = new DockerFrames(chunk => {
    output.push(chunk)
  })
  const body = { Detach: false, Tty: false }
  for await (const chunk of await dockerRequest(endpoint, `/exec/${exec}/start`, { body, signal }))
    frames.push(chunk as Buffer)
  const code = fieldsOf(await dockerJson(endpoint, `/exec/${exec}/json`, { signal })).ExitCode
  if (typeof code !== 'number') throw new Error(`the program in container ${options.containerId} has no exit code`)
  return { status: code === 0 ? 'passing' : code === 1 ? 'warning' : 'critical', output: output.markedText() }
}

async function createExec(endpoint: DockerEndpoint, options: Options, signal: AbortSignal): Promise<string> {
  const body = { AttachStdin: false, AttachStdout: true, AttachStderr: true, Tty: false, Cmd: command(options) }
  const path = `/containers/${encodeURIComponent(options.containerId)}/exec`
  const created = fieldsOf(await dockerJson(endpoint, path, { body, signal }))
  if (typeof created.Id !== 'string') throw new Error('the response to "create exec" has no Id')
  return encodeURIComponent(created.Id)
}

/**
 * With a shell, a single argument is a command line. Several arguments are a command and its arguments, which the shell
 * only executes.
 */
function command({ shell, args }: Options): readonly string[] {
  if (shell === '') return args
  return args.length === 1 ? [shell, '-c', ...args] : [shell, '-c', 'exec "$0" "$@"', ...args]
}
