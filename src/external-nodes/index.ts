export { ExternalChecks } from './external-checks.js'
