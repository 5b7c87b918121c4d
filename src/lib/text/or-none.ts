/** Returns 'none' in place of a value that would print as nothing: undefined, null, '', [] or {}. */
export const orNone = (value: unknown): unknown =>
  value === undefined || ['null', '""', '[]', '{}'].includes(JSON.stringify(value)) ? 'none' : value
