import type { RawAuthConfig } from './config-reader.js'
import { readJwtConfig, type JwtConfig } from './jwt-config.js'
import { readKubernetesConfig, type KubernetesConfig } from './kubernetes-config.js'

/** Auth method types, in the order that error messages list them. */
export const authMethodTypes = ['jwt', 'kubernetes'] as const
export type AuthMethodType = (typeof authMethodTypes)[number]

export type AuthConfig = JwtConfig | KubernetesConfig

/**
 * Parses and validates an auth method config without network access.
 * @throws MusterError ACL_INVALID with Consul's message
 */
export const readAuthConfig = (type: AuthMethodType, config: RawAuthConfig): AuthConfig =>
  type === 'jwt' ? readJwtConfig(config) : readKubernetesConfig(config)

/** Returns the variables available in a binding rule's `BindName`. */
export const variablesOf = (config: AuthConfig): readonly string[] =>
  config.type === 'jwt'
    ? [...config.claims.values()].map(name => `value.${name}`)
    : ['namespace', 'name', 'uid'].map(name => `serviceaccount.${name}`)
