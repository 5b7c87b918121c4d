/** Whether a server is of 0.3.0 or earlier, which neither enrolls machines nor saves join tokens in snapshots. */
export const predatesJoinTokens = (build: string): boolean => /^0\.[0-3]\./.test(build)
