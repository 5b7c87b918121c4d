export { ManifestReader } from './manifest-reader.js'
