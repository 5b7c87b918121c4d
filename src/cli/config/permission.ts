// The configuration holds the cluster's secrets, so most users cannot read it, by design.
import type { Diagnostic } from '../../config/index.js'

export const rootAdvice = "run this command as root, or as the agent's user"

/** Whether the message of an error or a diagnostic reports that the system denied access. */
export const isPermissionDenied = (message: string): boolean => /\b(?:EACCES|EPERM)\b|: permission denied/.test(message)

/** Replaces a hint that is written for the agent, which must be given access to a file that it cannot read. */
export const withRootAdvice = (diagnostic: Diagnostic): Diagnostic =>
  isPermissionDenied(diagnostic.message) ? { ...diagnostic, hint: rootAdvice } : diagnostic
