export type { ConfigFiles } from './testing/config-files.js'
export { startAgent, type StartAgentOptions, type TestAgent } from './testing/start-agent.js'
