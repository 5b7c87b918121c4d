import type { Deps } from '../deps.js'
import type { Route } from '../route.js'
import { aclAuthMethodRoutes } from './acl-auth-methods.js'
import { aclAuthorizeRoutes } from './acl-authorize.js'
import { aclBootstrapRoutes } from './acl-bootstrap.js'
import { aclExplainRoutes } from './acl-explain.js'
import { aclLegacyRoutes } from './acl-legacy.js'
import { aclLoginRoutes } from './acl-login.js'
import { aclMissingRoutes } from './acl-missing.js'
import { aclPolicyRoutes } from './acl-policies.js'
import { aclReplicationRoutes } from './acl-replication.js'
import { aclPermissionsRoutes } from './acl-rights.js'
import { aclRoleRoutes } from './acl-roles.js'
import { aclTemplateRoutes } from './acl-templates.js'
import { aclTokenRoutes } from './acl-tokens.js'

/** `/v1/acl/*`. The endpoints exist even if ACLs are disabled, and then report that. */
export const aclRoutes = (deps: Deps): readonly Route[] =>
  [
    aclBootstrapRoutes,
    aclReplicationRoutes,
    aclPermissionsRoutes,
    aclTokenRoutes,
    aclPolicyRoutes,
    aclRoleRoutes,
    aclAuthMethodRoutes,
    aclLoginRoutes,
    aclTemplateRoutes,
    aclAuthorizeRoutes,
    aclExplainRoutes,
    aclMissingRoutes,
    aclLegacyRoutes,
  ].flatMap(routesOf => routesOf(deps))
