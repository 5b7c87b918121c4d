const names: Readonly<Record<string, string>> = { 31: 'red', 32: 'green', 33: 'yellow' }

const colored = /\p{Cc}\[(\d+)m(.*?)\p{Cc}\[0m/gu

/** Lists the colored parts of a command's output, such as `red: 1 error`. */
export const coloredParts = (output: string): readonly string[] =>
  [...output.matchAll(colored)].map(([, code = '', text = '']) => `${names[code] ?? code}: ${text}`)

export const withoutColors = (output: string): string => output.replaceAll(colored, '$2')
