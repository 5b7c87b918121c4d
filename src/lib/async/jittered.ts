/**
 * Randomizes a delay so that agents that started together drift apart.
 * @param share maximum deviation, as a fraction of the delay
 * @param random in [0, 1)
 */
export const jittered = (delay: number, share: number, random: number): number => delay * (1 + share * (2 * random - 1))
