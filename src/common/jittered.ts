/**
 * A delay that is a little shorter or longer, so that agents that began together drift apart.
 * @param share of the delay by which it differs at most
 * @param random in [0, 1)
 */
export const jittered = (delay: number, share: number, random: number): number => delay * (1 + share * (2 * random - 1))
