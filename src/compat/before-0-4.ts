/** Whether an agent's version is 0.3.0 or earlier, which has neither join tokens, bound tokens nor the export. */
export const isBefore04 = (build: string): boolean => /^0\.[0-3]\./.test(build)
