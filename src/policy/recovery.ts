import { Authorizer } from './authorizer.js'

/**
 * Returns the authorizer for the agent recovery token, which works without servers. It grants write access to this
 * agent and read access to nodes, and denies everything else regardless of the default policy.
 * @param node the agent's node name, which need not be a valid identity name
 */
export const recoveryAuthorizer = (node: string): Authorizer =>
  new Authorizer(
    [
      {
        policy: 'recovery token of the agent',
        rules: [
          { match: 'exact', resource: 'agent', name: node, level: 'write' },
          { match: 'prefix', resource: 'node', name: '', level: 'read' },
        ],
      },
    ],
    'deny',
  )
