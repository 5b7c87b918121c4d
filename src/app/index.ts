export { runAgent } from './lifecycle/run-agent.js'
