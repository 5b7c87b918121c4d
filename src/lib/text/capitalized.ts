/** Returns the string with its first character in uppercase. */
export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)
