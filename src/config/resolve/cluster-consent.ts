import { type Consent, hasConsent } from '../mode.js'

interface ClusterSecurity extends Consent {
  readonly encryption: { readonly encryptVerifyIncoming: boolean }
  readonly tls: { readonly internalRpc: { readonly verifyIncoming: boolean } }
}

export const hasClusterConsent = (settings: ClusterSecurity): boolean =>
  hasConsent(settings) || !settings.encryption.encryptVerifyIncoming

export const verifiesAgents = ({ encryption, tls }: ClusterSecurity, hasKey: boolean): boolean =>
  (hasKey && encryption.encryptVerifyIncoming) || tls.internalRpc.verifyIncoming

/** Whether the LAN and WAN ports may listen beyond loopback. */
export const mayOpenClusterPorts = (settings: ClusterSecurity, hasKey: boolean): boolean =>
  verifiesAgents(settings, hasKey) || hasClusterConsent(settings)
