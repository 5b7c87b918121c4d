import { randomUUID } from 'node:crypto'
import type { Clock } from '../../lib/async/clock.js'
import { evictOldest } from '../../lib/data/evict-oldest.js'
import { MusterError } from '../../lib/errors.js'
import type { Caller } from '../../model/acl/access.js'
import { Authorizer, type Rule } from '../../policy/index.js'
import { openToAgents } from '../rpc-requirements.js'
import type { RpcServer } from '../rpc/index.js'
import { seal, unseal } from '../sealing.js'
import {
  challengeContext,
  decisionContext,
  decisionMethods,
  type Challenge,
  type DecidedRequest,
  type Decision,
  type Grants,
} from './messages.js'

export interface DecisionVerifierDeps {
  readonly nodeId: string
  readonly probeKey: string
  readonly aclsEnabled: boolean
  /** The names of the services that a request about a service or check ID concerns; '' is a request for a list. */
  readonly servicesOf: (id: string) => readonly string[]
  readonly clock: Clock
}

/** How long a challenge stays valid. No clocks of different machines are compared. */
const validMs = 30_000
const maxChallenges = 10_000

/** Issues a client agent's challenges, and accepts one decision for each. */
export class DecisionVerifier {
  readonly #deps: DecisionVerifierDeps
  /** When each open challenge was issued, by nonce, in monotonic ms. */
  readonly #issuedAt = new Map<string, number>()

  constructor(server: Pick<RpcServer, 'handle'>, deps: DecisionVerifierDeps) {
    this.#deps = deps
    decisionMethods.challenge.handle(server, openToAgents, ({ id }) => ({
      challenge: deps.aclsEnabled ? this.#challenge(id) : '',
    }))
  }

  /**
   * Returns the caller with the permissions that a server has decided on.
   * @throws MusterError ACL_DENIED (403) unless a server has made the decision for this request, and it is unused
   */
  accept(sealed: string, request: DecidedRequest): Caller {
    const { nodeId, probeKey, clock } = this.#deps
    // Only this agent and the servers have the key.
    const decision = unseal(probeKey, decisionContext(nodeId, request), sealed) as Decision | undefined
    const issuedAt = this.#issuedAt.get(decision?.nonce ?? '') ?? -Infinity
    if (decision === undefined || clock.monotonic() - issuedAt > validMs)
      throw new MusterError('ACL_DENIED', 'Permission denied', {
        status: 403,
        hint: 'this agent cannot verify that a server has authorized the request; repeat it, or send it directly to this agent',
      })
    const { nonce, accessor, binding, nodes, services } = decision
    this.#issuedAt.delete(nonce)
    const rules = [...rulesOf('node', nodes), ...rulesOf('service', services)]
    return {
      secret: '',
      token: accessor === undefined ? undefined : { accessor },
      authorizer: new Authorizer([{ policy: 'decision of a server', rules }], 'deny', binding),
      unrestricted: false,
      isDecided: true,
    }
  }

  #challenge(id: string): string {
    const { nodeId, probeKey, servicesOf, clock } = this.#deps
    const challenge: Challenge = { nonce: randomUUID(), services: [...new Set(servicesOf(id))] }
    this.#issuedAt.set(challenge.nonce, clock.monotonic())
    evictOldest(this.#issuedAt, maxChallenges)
    return seal(probeKey, challengeContext(nodeId), challenge)
  }
}

const rulesOf = (resource: 'node' | 'service', grants: Grants): readonly Rule[] =>
  (['read', 'write'] as const).flatMap(level =>
    grants[level].map(name => ({ match: 'exact', resource, name, level }) as const),
  )
