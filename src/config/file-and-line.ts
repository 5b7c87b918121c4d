import type { Origin } from './types.js'

/** `conf/web.json:4` */
export const fileAndLine = ({ file, line }: Origin): string => `${file}:${line}`
