/** Joins the first `max` names and counts the rest, as in `a, b and 3 more`. */
export function listAtMost(names: readonly string[], max: number): string {
  const listed = names.slice(0, max).join(', ')
  return names.length > max ? `${listed} and ${names.length - max} more` : listed
}
