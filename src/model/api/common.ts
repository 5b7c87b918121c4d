/** The revisions at which a stored object was created and last changed. */
export interface Indexes {
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

export type StringMap = Readonly<Record<string, string>>

/** The fields of a response, for a reader that checks the type of each value itself. */
export type Unchecked<Json> = { readonly [Key in keyof Json]?: unknown }
