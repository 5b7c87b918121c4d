export const hasWildcard = (pattern: string): boolean => /[*?]/.test(pattern)

/**
 * Matches a whole string against a pattern in which `*` stands for any characters and `?` for one. Unlike a regular
 * expression, it backtracks only to the last `*`.
 */
export function matchesWildcard(pattern: string, text: string): boolean {
  let next = 0
  let at = 0
  let afterStar = -1
  let resumeAt = 0
  while (at < text.length) {
    if (pattern[next] === '*') {
      afterStar = ++next
      resumeAt = at
    } else if (pattern[next] === '?' || pattern[next] === text[at]) {
      next++
      at++
    } else if (afterStar < 0) return false
    else {
      next = afterStar
      at = ++resumeAt
    }
  }
  while (pattern[next] === '*') next++
  return next === pattern.length
}
