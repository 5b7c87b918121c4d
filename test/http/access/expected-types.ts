/** A status, and a body that equals or matches `body` and does not match `hides`. */
export interface ExpectedReply {
  readonly status: number
  readonly body?: string | RegExp
  readonly hides?: RegExp
}

/**
 * The permissions that a request requires, each with the response to a token that lacks it. A request without a token
 * gets the first response. `a token`: any existing token. `anybody`: no token is required, but one that is sent must
 * exist. `nothing`: the token is ignored.
 */
export type ExpectedAccess = Readonly<Record<string, ExpectedReply>> | 'a token' | 'anybody' | 'nothing'

/**
 * A request to a {@link World} and its required permissions, written like `service:read web`. A trailing `*` marks a
 * name prefix, and `|` separates alternatives.
 */
export interface Expected {
  /** Path and query string; defaults to the path of the route. */
  readonly target?: string
  readonly body?: unknown
  readonly requires: ExpectedAccess
  /** The response to a token with exactly these permissions; defaults to 200. */
  readonly whenAllowed?: ExpectedReply
}
