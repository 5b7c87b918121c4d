const units = [
  ['d', 86_400_000, 2],
  ['h', 3_600_000, 2],
  ['m', 60_000, 1],
] as const

/** Formats the time between two timestamps in one unit, such as `41m`, `90m` or `3d`. */
export function shortAge(from: string, to: string): string {
  const ms = Math.max(0, Date.parse(to) - Date.parse(from))
  const [unit, size] = units.find(([, unitMs, least]) => ms >= least * unitMs) ?? ['s', 1000]
  return `${Math.floor(ms / size)}${unit}`
}
