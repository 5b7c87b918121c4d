/** How the commands with similar names differ, for the help, muster(1) and the reference. */
export const similarNames: readonly (readonly [command: string, purpose: string])[] = [
  ['validate', 'Would an agent accept these files? Runs nothing.'],
  ['check', 'Would the health checks in these files pass? Runs each once.'],
  ['checks', 'Which health checks fail now? Queries a running agent.'],
  ['check-config', 'What must change in these Consul files? For a migration.'],
]
