import type { ExpectedReply } from './expected-types.js'

export const denied: ExpectedReply = { status: 403, body: 'Permission denied' }
/** The name is omitted if the caller neither sent it nor may read it. */
const missing = (access: string, name: string): ExpectedReply => ({
  status: 403,
  body: new RegExp(`^Permission denied: Missing ${access}(?: on ${name})?$`),
})
export const filteredTo = (body: string): ExpectedReply => ({ status: 200, body })
export const without = (hides: RegExp): ExpectedReply => ({ status: 200, hides })
export const shows = (body: RegExp): ExpectedReply => ({ status: 200, body })
export const replyWith = (status: number, body?: RegExp): ExpectedReply => ({ status, ...(body && { body }) })

/** Permissions whose absence causes Consul's plain `Permission denied`. */
export const may = (...permissions: readonly string[]): Readonly<Record<string, ExpectedReply>> =>
  Object.fromEntries(permissions.map(permission => [permission, denied]))
export const mayWrite = (...permissions: readonly string[]): Readonly<Record<string, ExpectedReply>> =>
  Object.fromEntries(
    permissions.map(permission => [permission, missing(...(permission.split(' ') as [string, string]))]),
  )
