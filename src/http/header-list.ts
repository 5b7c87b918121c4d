/** Alternating header names and values, as `writeHead` accepts them. */
export type HeaderList = readonly string[]

/** The value of the first header with exactly this name. */
export const headerValue = (headers: HeaderList, name: string): string | undefined =>
  headers.find((_, at) => at % 2 === 1 && headers[at - 1] === name)
