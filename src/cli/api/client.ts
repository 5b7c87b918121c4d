import { setMaxListeners } from 'node:events'
import type http from 'node:http'
import { Readable } from 'node:stream'
import { jsonOf, unexpected, successful } from '../../api-client/response.js'
import type { AgentClient, ApiQuery, AgentResponse } from '../../api-client/types.js'
import { acceptsLocalCredential, localCredentialHeader } from '../../model/acl/local-credential.js'
import { tokenForHeader, tokenHeader } from '../../model/acl/token-header.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { dialRequest, KeepAliveAgent, responseTo, type RequestBody } from '../../lib/http/dial-request.js'
import type { DialTls } from '../../lib/net/dial.js'
import type { ParsedFlags } from '../../lib/process/flags.js'
import { readAtMost } from '../../lib/data/read-at-most.js'
import { hostPort } from '../../lib/net/host-port.js'
import { clientSettings, type ClientSettings } from './client-settings.js'
import { findLocalCredential, type LocalCredential } from './local-credential.js'
import { describeResponse, isInDoubt, isOtherProgram, otherProgramError } from './other-program.js'
import { SavedTokens, type SavedToken } from './saved-token.js'
import type { Io } from '../output/io.js'
import { explainTls } from '../tls/explain.js'
import { meansNoToken } from '../../model/api/error-texts.js'

interface DialOptions {
  readonly body?: RequestBody | undefined
  readonly signal: AbortSignal | undefined
  readonly local?: LocalCredential
  readonly saved?: SavedToken
}

const plainAgent = new KeepAliveAgent()

export class ApiClient implements AgentClient {
  readonly #settings: ClientSettings
  /** Reports a hint that explains why a result is empty. */
  readonly #reportHint: (hint: string) => void
  readonly #reportedHints = new Set<string>()
  readonly #secureAgent = new KeepAliveAgent()
  readonly #savedTokens: SavedTokens | undefined
  #prefersSavedToken = false
  /** For the requests that have no signal of their own. */
  #signal: AbortSignal | undefined

  constructor(settings: ClientSettings, reportHint: (hint: string) => void, savedTokens?: SavedTokens) {
    this.#savedTokens = savedTokens
    this.#settings = settings
    this.#reportHint = reportHint
  }

  /** Creates a client from the flags, the environment and the settings file. */
  static async connect(flags: ParsedFlags, io: Io, addressHint?: string): Promise<ApiClient> {
    const reportHint = (hint: string): void => {
      io.err(`Nothing is shown: ${hint}\n`)
    }
    return new ApiClient({ ...(await clientSettings(flags, io)), addressHint }, reportHint, new SavedTokens(io.env))
  }

  get hasToken(): boolean {
    return this.#settings.token !== ''
  }

  withToken(token: string): ApiClient {
    return new ApiClient({ ...this.#settings, token, usesLocalCredential: false }, this.#reportHint)
  }

  /** Once `interrupted` aborts, requests get a second for their responses, so that the command knows their effect. */
  giveUpAfter(interrupted: AbortSignal): void {
    const late = new AbortController()
    interrupted.addEventListener('abort', () => setTimeout(late.abort.bind(late), 1000).unref())
    // Each request in flight listens to it.
    setMaxListeners(0, late.signal)
    this.#signal = late.signal
  }

  /** Returns a client that ignores the user's tokens. */
  withLocalCredential(): ApiClient {
    return new ApiClient({ ...this.#settings, token: '', usesLocalCredential: true }, this.#reportHint)
  }

  /** Returns a client that sends a saved token in place of the local credential, or undefined if none can apply. */
  preferringSavedToken(): ApiClient | undefined {
    if (this.#settings.usesLocalCredential !== true || this.#savedTokens?.exist !== true) return undefined
    const client = new ApiClient(this.#settings, this.#reportHint, this.#savedTokens)
    client.#prefersSavedToken = true
    return client
  }

  /** @throws MusterError CLI_UNREACHABLE */
  localCredential(signal?: AbortSignal): ReturnType<typeof findLocalCredential> {
    return findLocalCredential(this.#settings.target, lookup => this.#dial('GET', lookup, { signal }))
  }

  /** The datacenter to query. '' means the agent's. */
  get datacenter(): string {
    return this.#settings.datacenter
  }

  /** The agent's host; `localhost` for a Unix socket. */
  get host(): string {
    const { target } = this.#settings
    return target.kind === 'tcp' ? target.host : 'localhost'
  }

  /** The agent's address for a message: `host:port`, or the path of a Unix socket. */
  get endpoint(): string {
    const { target } = this.#settings
    return target.kind === 'unix' ? target.path : hostPort(target.host, target.port)
  }

  async get<Body>(path: string, query: ApiQuery = {}, signal?: AbortSignal): Promise<Body> {
    return jsonOf(await this.#expect('GET', path, query, undefined, signal))
  }

  async put(path: string, query: ApiQuery = {}, body?: unknown): Promise<AgentResponse> {
    return this.#expect('PUT', path, query, body === undefined ? undefined : JSON.stringify(body))
  }

  async request(
    method: string,
    path: string,
    query: ApiQuery = {},
    body?: RequestBody,
    signal?: AbortSignal,
  ): Promise<AgentResponse> {
    const response = await this.#send(method, path, query, body, signal)
    const bytes = await readAtMost(response, Infinity).catch((error: unknown) => {
      // The connection was lost while reading the response.
      throw this.#unreachable(error)
    })
    return { status: response.statusCode ?? 0, headers: response.headers, body: bytes.toString('utf8') }
  }

  /**
   * GETs a binary body, and yields its chunks.
   * @throws as {@link ApiClient.get}.
   */
  async *download(path: string, signal: AbortSignal): AsyncGenerator<Buffer> {
    try {
      const response = await this.#openStream(path, {}, signal)
      yield* response
    } catch (error) {
      if (signal.aborted) throw new MusterError('CLI_INTERRUPTED', 'the download was interrupted')
      throw error instanceof MusterError ? error : connectionLost(error)
    }
  }

  /** Streams a GET's body as text to `onData` until it ends or `signal` aborts. @throws as {@link ApiClient.get}. */
  async stream(path: string, query: ApiQuery, onData: (text: string) => void, signal: AbortSignal): Promise<void> {
    const response = await this.#openStream(path, query, signal)
    try {
      for await (const chunk of response.setEncoding('utf8')) onData(chunk as string)
    } catch (error) {
      if (!signal.aborted) throw connectionLost(error)
    }
  }

  async #openStream(path: string, query: ApiQuery, signal?: AbortSignal): Promise<http.IncomingMessage> {
    const response = await this.#send('GET', path, query, undefined, signal)
    if (response.statusCode === 200) return response
    const body = (await readAtMost(response, Infinity)).toString()
    throw unexpected({ status: response.statusCode ?? 0, headers: response.headers, body })
  }

  async #expect(
    method: string,
    path: string,
    query: ApiQuery,
    body?: string,
    signal?: AbortSignal,
  ): Promise<AgentResponse> {
    const response = successful(await this.request(method, path, query, body, signal))
    // An empty response has a hint if the token lacks permission to see any result.
    const hint = response.headers['x-muster-hint']
    if (typeof hint === 'string' && !this.#reportedHints.has(hint)) {
      this.#reportedHints.add(hint)
      this.#reportHint(hint)
    }
    return response
  }

  async #send(
    method: string,
    path: string,
    query: ApiQuery,
    body?: RequestBody,
    signal?: AbortSignal,
  ): Promise<http.IncomingMessage> {
    const isLocalPath = acceptsLocalCredential(path)
    // Looked up for each request, since the agent may have restarted, or another process may have taken its port.
    const local =
      this.#settings.usesLocalCredential === true && (isLocalPath || this.#savedTokens?.exist === true)
        ? await this.localCredential(signal)
        : undefined
    const saved =
      typeof local === 'object' && (!isLocalPath || this.#prefersSavedToken)
        ? this.#savedTokens?.read(local)
        : undefined
    const options = {
      body,
      signal,
      ...(typeof local === 'object' && isLocalPath && saved === undefined && { local }),
      ...(saved !== undefined && { saved }),
    }
    const response = await this.#dial(method, path + this.#search(query), options)
    await this.#assertFromAgent(path, response)
    const hint = response.headers['x-muster-hint']
    if (saved !== undefined && response.statusCode === 403 && typeof hint === 'string')
      response.headers['x-muster-hint'] = `${hint} (the token is from ${saved.file})`
    if (local === 'unreadable' && isLocalPath && typeof hint === 'string' && meansNoToken(hint))
      response.headers['x-muster-hint'] = `${hint}, or run this command as root or as the agent's user`
    return response
  }

  /** @throws MusterError CLI_NOT_AGENT */
  async #assertFromAgent(path: string, response: http.IncomingMessage): Promise<void> {
    if (!isInDoubt(path, response)) return
    if (!(await isOtherProgram((probe, signal) => this.#dial('GET', probe, { signal })))) return
    response.destroy()
    throw otherProgramError(this.endpoint, describeResponse(response))
  }

  async #dial(method: string, path: string, dialOptions: DialOptions): Promise<http.IncomingMessage> {
    const { body, signal = this.#signal, local, saved } = dialOptions
    const { auth } = this.#settings
    const { token } = saved ?? this.#settings
    const { target } = local ?? saved ?? this.#settings
    const { serverName = '' } = this.#settings.tls
    const tls = { ...this.#settings.tls, serverName: serverName || this.host }
    const secure = target.kind === 'tcp' && target.tls
    const options = {
      agent: secure ? this.#secureAgent : plainAgent,
      method,
      path,
      ...(auth !== '' && { auth }),
      ...(signal !== undefined && { signal }),
      headers: {
        ...(token !== '' && { [tokenHeader]: tokenForHeader(token) }),
        ...(local !== undefined && { [localCredentialHeader]: local.secret }),
        ...(body !== undefined
          && !(body instanceof Readable) && {
            'Content-Type': 'application/json',
            'Content-Length': Buffer.byteLength(body),
          }),
      },
    }
    const address = target.kind === 'unix' ? { socketPath: target.path } : { host: target.host, port: target.port }
    const request = dialRequest({ ...address, tls: secure ? await dialTls(tls) : undefined }, options)
    return responseTo(request, body).catch((error: unknown) => {
      // The agent may have closed the idle connection just now. Only a new connection shows whether it still listens.
      const wasClosed = request.reusedSocket && ['ECONNRESET', 'EPIPE'].includes(errorCode(error) ?? '')
      // Another process may have the port by now, and must not get a credential that is meant for this agent alone.
      if (wasClosed && method === 'GET' && (local ?? saved) === undefined) return this.#dial(method, path, dialOptions)
      throw this.#unreachable(error)
    })
  }

  #search(query: ApiQuery): string {
    const { datacenter, stale, namespace, partition } = this.#settings
    const parameters = new URLSearchParams()
    // `consistent` takes precedence over -stale.
    const mayBeStale = stale && query.consistent === undefined
    const common = {
      ...(datacenter !== '' && { dc: datacenter }),
      ...(mayBeStale && { stale: '' }),
      ...(namespace !== '' && { ns: namespace }),
      ...(partition !== '' && { partition }),
    }
    for (const [name, value] of Object.entries({ ...common, ...query })) {
      for (const one of value === undefined ? [] : [value].flat()) parameters.append(name, one)
    }
    const text = parameters.toString()
    return text === '' ? '' : `?${text}`
  }

  #unreachable(thrown: unknown): MusterError {
    if (this.#signal?.aborted === true)
      return new MusterError('CLI_INTERRUPTED', 'interrupted; requests without a response may have taken effect')
    const error = thrown instanceof Error ? thrown : new Error(String(thrown))
    const { target, tls } = this.#settings
    const { endpoint } = this
    const explained =
      target.kind === 'tcp' && target.tls
        ? explainTls(error, endpoint, { hasCa: tls.ca !== undefined, hasCertificate: tls.pair !== undefined })
        : undefined
    if (explained !== undefined) {
      const { message, hint } = explained
      return new MusterError('CLI_UNREACHABLE', message, { cause: error, hint })
    }
    if (errorCode(error) === 'HPE_INVALID_CONSTANT') return otherProgramError(endpoint, 'its response is not HTTP')

    const hasDefaultPort = target.kind === 'tcp' && [80, 443].includes(target.port)
    return new MusterError(
      'CLI_UNREACHABLE',
      isNotListening(error)
        ? `no agent answers at ${endpoint}`
        : `the agent at ${endpoint} cannot be reached: ${error.message}`,
      {
        cause: error,
        hint: hasDefaultPort
          ? 'the default port is 80, or 443 with https://; agents listen on 8500 by default'
          : (this.#settings.addressHint
            ?? 'start one with "muster agent -dev", or set the address with -http-addr or MUSTER_HTTP_ADDR'),
      },
    )
  }
}

const connectionLost = (cause: unknown): MusterError =>
  new MusterError('CLI_UNREACHABLE', `lost the connection to the agent: ${errorMessage(cause)}`, { cause })

/** The TLS modules are imported lazily because most commands use plaintext HTTP. */
async function dialTls({ ca, pair, serverName, verify }: ClientSettings['tls']): Promise<DialTls> {
  const { systemCas } = await import('../../lib/tls/index.js')
  return { ca: [...(ca ?? systemCas())], ...pair, serverName, rejectUnauthorized: verify }
}

/** Whether a connection has failed because no process listens at its address. */
export const isNotListening = (error: unknown): boolean => ['ECONNREFUSED', 'ENOENT'].includes(errorCode(error) ?? '')
