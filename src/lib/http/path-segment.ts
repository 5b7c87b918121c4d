import { wellFormed } from '../text/well-formed.js'

/** Encodes a name as one segment of a path. The agent would redirect the segments `.` and `..`. */
export const pathSegment = (name: string): string => encodeURIComponent(wellFormed(name)).replace(/^\.(?=\.?$)/, '%2E')
