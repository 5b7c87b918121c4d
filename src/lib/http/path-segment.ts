/** Encodes a name as one segment of a path. The agent would redirect the segments `.` and `..`. */
export const pathSegment = (name: string): string =>
  encodeURIComponent(name.toWellFormed()).replace(/^\.(?=\.?$)/, '%2E')
