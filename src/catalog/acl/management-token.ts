import { managementPolicyId, type Grants, type TokenData } from './types.js'

/** Whether a token has all permissions: by its legacy type, or by the management policy on it or one of its roles. */
export const isManagementToken = (token: TokenData, roleOf: (id: string) => Grants | undefined): boolean =>
  token.type === 'management'
  || [token, ...token.roles.map(roleOf)].some(grants => grants?.policies.includes(managementPolicyId))
