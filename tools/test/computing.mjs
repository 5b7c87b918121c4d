import fs from 'node:fs'

const ticksPerSecond = 100

/** Seconds for which this process, and those that it started and waited for, have kept a core busy. */
export function computing() {
  if (process.platform !== 'linux') return (process.cpuUsage().user + process.cpuUsage().system) / 1e6
  const fields = fs
    .readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ')
  // utime, stime, cutime and cstime: fields 14 to 17, after the two that are cut off above.
  return fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0) / ticksPerSecond
}
