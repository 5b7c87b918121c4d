/** Returns an object with only the given keys, in the given order. */
export function picked<Input extends object, Key extends keyof Input>(
  source: Input,
  keys: readonly Key[],
): Pick<Input, Key> {
  const fields: Partial<Pick<Input, Key>> = {}
  for (const key of keys) fields[key] = source[key]
  return fields as Pick<Input, Key>
}
