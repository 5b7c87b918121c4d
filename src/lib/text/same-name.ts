/** Compares node, datacenter or host names or IDs case-insensitively. */
export const sameName = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase()
