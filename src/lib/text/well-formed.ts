/** Replaces each lone surrogate, which JSON can carry but UTF-8 cannot, with U+FFFD. */
export const wellFormed = (text: string): string => Buffer.from(text).toString()
