export { Authorizer, type DefaultPolicy } from './authorizer.js'
export { AuthorizerCache, parsePolicySource, type PolicySource } from './authorizer-cache.js'
export { bindingDenies } from './binding.js'
export { authMethodTypes, readAuthConfig, variablesOf, type AuthMethodType } from './auth-config/read-auth-config.js'
export type { JwtConfig, KeySource } from './auth-config/jwt-config.js'
export type { KubernetesConfig } from './auth-config/kubernetes-config.js'
export {
  allFilteredHint,
  checkPermission,
  checkAccessRequirements,
  checkWritesTree,
  denied,
  disclosableName,
} from './denials/denial.js'
export type { Subject } from './denials/denial.js'
export { unrestrictedCaller } from './unrestricted-caller.js'
export { bindName, bindTypes, type BoundPattern } from './identities/bind-name.js'
export * from './declared.js'
export * from './identities/identities.js'
export { AccessDenied, type MissingPermission } from './denials/missing-permission.js'
export { missingRules, type MissingRules } from './denials/missing-rules.js'
export { maxNameLength, maxDenialsPerToken, mergeDenials, DenialHistory } from './denials/denial-history.js'
export type { DenialRecord, DenialsByAccessor } from './denials/denial-history.js'
export { DenialTracker } from './denials/denial-tracker.js'
export { isAclName, isBuiltinName, type NamedObject } from './object-names.js'
export { evaluatePermissionQuery, explainPermissionQuery, type PermissionQuery } from './permission-query.js'
export { ruleFor } from './denials/rule-for.js'
export { localCaller } from './local-caller.js'
export { recoveryAuthorizer } from './recovery.js'
export { commonRules } from './rules/common-rules.js'
export { readRules, readStoredRules } from './rules/read-rules.js'
export { ruleText } from './rules/rule-text.js'
export { translateLegacyRules } from './rules/translate.js'
export { unknownKeywords, unknownKeywordWarnings } from './rules/unknown-keywords.js'
export { AclFilter, unfiltered } from './acl-filter.js'
export * from './identities/templated-policies.js'
export * from './token-lifetime.js'
export * from './identities/parse-identities.js'
export type { Rule } from './rules/types.js'
