/** Whether a string is set. As in Consul, an empty string counts as unset. */
export const isNonEmpty = (text: string | undefined): text is string => text !== undefined && text !== ''
