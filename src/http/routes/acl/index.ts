import type { RouteDeps } from '../../deps.js'
import type { Route } from '../../route.js'
import { aclAuthMethodRoutes } from './auth-methods.js'
import { aclAuthorizeRoutes } from './authorize.js'
import { aclBootstrapRoutes } from './bootstrap.js'
import { aclExplainRoutes } from './explain.js'
import { aclJoinTokenRoutes } from './join-tokens.js'
import { aclLegacyRoutes } from './legacy.js'
import { aclLoginRoutes } from './login.js'
import { aclMissingRoutes } from './missing.js'
import { aclPolicyRoutes } from './policies.js'
import { aclReplicationRoutes } from './replication.js'
import { aclPermissionsRoutes } from './permissions.js'
import { aclRoleRoutes } from './roles.js'
import { aclTemplateRoutes } from './templates.js'
import { aclTokenRoutes } from './tokens.js'

/** `/v1/acl/*`. The endpoints exist even if ACLs are disabled, and then report that. */
export const aclRoutes = (deps: RouteDeps): readonly Route[] =>
  [
    aclBootstrapRoutes,
    aclReplicationRoutes,
    aclPermissionsRoutes,
    aclTokenRoutes,
    aclPolicyRoutes,
    aclRoleRoutes,
    aclAuthMethodRoutes,
    aclLoginRoutes,
    aclJoinTokenRoutes,
    aclTemplateRoutes,
    aclAuthorizeRoutes,
    aclExplainRoutes,
    aclMissingRoutes,
    aclLegacyRoutes,
  ].flatMap(routesOf => routesOf(deps))
