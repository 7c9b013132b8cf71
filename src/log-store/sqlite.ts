// The part of node:sqlite that is used here. The types for Node.js 20 do not have it.

export interface Database {
  exec(sql: string): void
  prepare(sql: string): Statement
  close(): void
}

export interface Statement {
  run(...values: readonly Value[]): { readonly changes: number | bigint }
  all(...values: readonly Value[]): Row[]
}

export type Value = string | number | null
export type Row = Readonly<Record<string, Value>>
