/**
 * Marks a response to a request without a token whose rules do not cover every possible entry. Such a caller is never
 * told whether entries were in fact removed.
 */
export const mayBeFilteredHeader = 'X-Muster-Results-May-Be-Filtered'
