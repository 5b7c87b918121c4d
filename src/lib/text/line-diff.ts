/** Unchanged lines shown around each change. */
const contextLines = 3
/** Above this many pairs of lines, the changed region is shown as removed and added in full. */
const maxComparisons = 4_000_000

/** Returns the hunks of a unified diff, or '' if the texts are equal. */
export function lineDiff(before: string, after: string): string {
  const lines = editScript(linesOf(before), linesOf(after))
  const isShown = new Uint8Array(lines.length)
  for (const [i, line] of lines.entries())
    if (!line.startsWith(' ')) isShown.fill(1, Math.max(0, i - contextLines), i + contextLines + 1)
  let diff = ''
  let oldLine = 1
  let newLine = 1
  for (let start = 0, end = 0; start < lines.length; start = end) {
    while (isShown[end] === isShown[start]) end++
    const run = lines.slice(start, end)
    const [oldCount = 0, newCount = 0] = ['+', '-'].map(other => run.filter(line => !line.startsWith(other)).length)
    const range = (line: number, count: number): string => `${count === 0 ? line - 1 : line},${count}`
    if (isShown[start] === 1) diff += `@@ -${range(oldLine, oldCount)} +${range(newLine, newCount)} @@\n${run.join('')}`
    oldLine += oldCount
    newLine += newCount
  }
  return diff
}

const linesOf = (text: string): readonly string[] =>
  (text.match(/[^\n]*\n|[^\n]+/g) ?? []).map(line =>
    line.endsWith('\n') ? line : `${line}\n\\ No newline at end of file\n`,
  )

/** Returns all lines, each marked with a space, `-` or `+`. */
function editScript(a: readonly string[], b: readonly string[]): readonly string[] {
  const shorter = Math.min(a.length, b.length)
  let head = 0
  let tail = 0
  while (head < shorter && a[head] === b[head]) head++
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail++
  const old = a.slice(head, a.length - tail)
  const now = b.slice(head, b.length - tail)
  const common = commonLengths(old, now)
  const script = a.slice(0, head).map(line => ` ${line}`)
  for (let i = 0, j = 0; i < old.length || j < now.length;) {
    if (old[i] === now[j]) {
      script.push(` ${old[i++] ?? ''}`)
      j++
    } else if (j === now.length || (i < old.length && common(i + 1, j) >= common(i, j + 1)))
      script.push(`-${old[i++] ?? ''}`)
    else script.push(`+${now[j++] ?? ''}`)
  }
  return [...script, ...a.slice(a.length - tail).map(line => ` ${line}`)]
}

/** Returns the length of the longest common subsequence of two suffixes. */
function commonLengths(a: readonly string[], b: readonly string[]): (i: number, j: number) => number {
  const width = b.length + 1
  if (a.length * width > maxComparisons) return () => 0
  const table = new Uint16Array((a.length + 1) * width)
  const at = (i: number, j: number): number => table[i * width + j] ?? 0
  for (let i = a.length - 1; i >= 0; i--)
    for (let j = b.length - 1; j >= 0; j--)
      table[i * width + j] = a[i] === b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1))
  return at
}
