import { MusterError } from '../errors.js'

/** Error for an invalid filter. Consul responds with 500, and its clients show the text before the colon. */
export class InvalidFilter extends MusterError {
  readonly reason: string

  constructor(reason: string, hint?: string) {
    super('FILTER_INVALID', `Failed to create boolean expression evaluator: ${reason}`, { hint })
    this.reason = reason
  }
}

/** Error for a filter that would block the agent for too long. */
export const filterTooCostly = (): MusterError =>
  new MusterError('FILTER_TOO_COSTLY', 'the filter takes too much work', {
    status: 500,
    hint: 'request less data (one service, one node), use fewer alternatives and repetitions, or compare with == and contains',
  })
