/** Whether an agent's version is 0.4.0 or earlier, which sends no problem reports. */
export const isBefore05 = (build: string): boolean => /^0\.[0-4]\./.test(build)
