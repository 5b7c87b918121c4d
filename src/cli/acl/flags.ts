import { selectsOne, type FlagSpec } from '../../lib/process/flags.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import { formatFlag } from '../output/format.js'
import { metaFlag } from './format-fields.js'

/** Connection flags shared by all ACL commands. */
export const agentFlags: readonly FlagSpec[] = [...clientFlags, ...serverFlags, ...tenancyFlags]

export const objectFlags: readonly FlagSpec[] = [metaFlag, formatFlag, ...agentFlags]

export const stringFlag = (name: string, placeholder: string, help: string): FlagSpec => ({
  name,
  type: 'string',
  placeholder,
  help,
})

/** A flag that narrows a command to one target. */
export const selectorFlag = (name: string, placeholder: string, help: string): FlagSpec => ({
  ...stringFlag(name, placeholder, help),
  ...selectsOne,
})

export const tokenIdFlag: FlagSpec = {
  name: 'id',
  aliases: ['accessor-id'],
  type: 'string',
  rejectsSecond: true,
  placeholder: 'ID',
  help: 'accessor ID of the token, a unique prefix, or "anonymous"',
}

export const boolFlag = (name: string, help: string): FlagSpec => ({ name, type: 'bool', help })

export const noMergeFlag = boolFlag('no-merge', 'clear the fields that are not specified')

export const idFlag = (noun: string): FlagSpec => ({
  ...stringFlag('id', 'ID', `ID of the ${noun}, or a unique prefix`),
  rejectsSecond: true,
})

export const nameFlag = (noun: string): FlagSpec => ({
  ...stringFlag('name', 'NAME', `name of the ${noun}`),
  rejectsSecond: true,
})
