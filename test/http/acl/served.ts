import type { Test } from 'tap'
import { initializeAcls } from '../../../src/acl/store/index.js'
import type { Settings } from '../../../src/config/index.js'
import type { Reply } from '../support/send-request.js'
import { sendRequest } from '../support/send-request.js'
import { serve, type Served } from '../support/serve.js'

/** Secret of the management token. */
export const master = '5c0b6b1e-1c0d-4f4e-9a52-6a0f5a3d0001'

/** An API with ACLs enabled. Calls use the management token by default. */
export interface ServedAcl extends Served {
  readonly call: (method: string, path: string, body?: unknown, token?: string) => Promise<Reply>
  /** Returns the parsed response; fails the test unless the status is 200. */
  readonly ok: <Body = Readonly<Record<string, string>>>(
    method: string,
    path: string,
    body?: unknown,
    token?: string,
  ) => Promise<Body>
}

/** Starts the API. Without `withMaster`, only the anonymous token exists. */
export async function serveAcl(t: Test, settings: Partial<Settings> = {}, withMaster = true): Promise<ServedAcl> {
  const served = await serve(t, settings, { acl: true })
  const initial = { accessor: 'aaaaaaaa-1111-4111-8111-000000000001', secret: master }
  await served.catalog.execute(initializeAcls({ now: Date.now(), ...(withMaster && { initial }) }))
  const call: ServedAcl['call'] = (method, path, body, token = master) =>
    sendRequest(served.port, path, { method, body, headers: token === '' ? {} : { 'X-Consul-Token': token } })
  return {
    ...served,
    call,
    ok: async <Body>(method: string, path: string, body?: unknown, token?: string) => {
      const reply = await call(method, path, body, token)
      t.equal(reply.status, 200, `${method} ${path}: ${reply.body}`)
      return reply.json() as Body
    },
  }
}
