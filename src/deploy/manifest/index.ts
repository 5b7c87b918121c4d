export { ManifestReader } from './manifest-reader.js'
export { dnsSettingsOf } from './dns-settings.js'
