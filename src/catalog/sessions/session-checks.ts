import type { CheckData } from '../types.js'
import type { SessionData } from './types.js'

/** Whether a check tracks this session: it passes once the session is created and is critical once it ends. */
export const tracksSession = ({ type, definition }: CheckData, { name }: Pick<SessionData, 'name'>): boolean =>
  type === 'session' && definition.SessionName === name
