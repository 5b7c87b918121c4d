import { isUnreachable } from '../rpc/index.js'
import { lanAddress } from '../addresses.js'
import { methods } from '../server-messages.js'
import type { AgentInfo } from '../types.js'
import type { MembershipOptions } from './types.js'

/** Handshake timeout in milliseconds. */
const probeTimeout = 2500

/** Returns a function that probes whether an agent is alive. Any response counts, including an error. */
export const agentProbe =
  (calls: MembershipOptions['calls']) =>
  async (agent: AgentInfo): Promise<boolean> => {
    try {
      await (calls?.anyone ?? calls?.client)?.call(
        lanAddress(agent),
        methods.hello,
        { known: [] },
        { timeout: probeTimeout },
      )
      return true
    } catch (error) {
      return !isUnreachable(error)
    }
  }
