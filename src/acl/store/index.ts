export { declaredId, putDeclaredObject, removeDeclaredObject } from './commands/declare.js'
export { authMethodFromApi, bindingRuleFromApi, identitiesFromApi, nameVariable } from './from-api.js'
export { bindingOf, policySourcesOf } from './policy-sources.js'
export { startEnrollmentReaper } from './enrollment-reaper.js'
export { enroll } from './commands/enroll.js'
export { unknownJoinToken } from './commands/enroll-admission.js'
export { joinTokenStatus, putJoinToken, revokeJoinToken } from './commands/join-token.js'
export { revokeMachine, tokensOfNode } from './commands/remove-machine.js'
export { describeRevived, revivedTokens } from './revived-tokens.js'
export { startTokenReaper } from './reaper.js'
export { PermissionWatch } from './permission-watch.js'
export { TokenPermissions } from './token-permissions.js'
export { deleteAuthMethod, readAuthMethod, setAuthMethod, type AuthMethodRequest } from './commands/auth-method.js'
export { createBindingRule, deleteBindingRule, unknownBindType, updateBindingRule } from './commands/binding-rule.js'
export type { BindingRuleRequest } from './commands/binding-rule.js'
export { bootstrapAcl, closeBootstrap, completeBuiltinPolicies, initializeAcls } from './commands/bootstrap.js'
export { deleteReplacedTokens, publishInitialToken, replacedTokens } from './commands/initial-token.js'
export { destroyLegacyToken, putLegacyToken } from './commands/legacy.js'
export { createLoginToken, logout, methodNotFound, type LoginRequest } from './commands/login.js'
export { createPolicy, deletePolicy, updatePolicy } from './commands/policy.js'
export { createRole, deleteRole, updateRole, type RoleRequest } from './commands/role.js'
export {
  cloneToken,
  createToken,
  deleteToken,
  findLiveToken,
  liveToken,
  updateToken,
  type TokenRequest,
} from './commands/token.js'
export { aclObjectsOf, revertedPermissions } from './reverted-permissions.js'
