// Standard Schema (https://standardschema.dev): what validators such as those of Zod, Valibot and
// ArkType have in common.

import { formatPath, type Path } from '../../protocol/base/plain-data.ts'
import { andMore } from '../../protocol/base/short-lists.ts'

/** The result of a validator. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] }

/** One thing that a validator found wrong. */
export interface SchemaIssue {
  readonly message: string
  /** The keys that lead to it. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/**
 * A validator of Zod, Valibot, ArkType or any other library with Standard Schema
 * (https://standardschema.dev).
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

/** The type that a validator takes. */
export type SchemaInput<Schema> =
  Schema extends StandardSchema<infer Input, unknown> ? Input : unknown

/** The type that a validator returns. */
export type SchemaOutput<Schema> =
  Schema extends StandardSchema<unknown, infer Output> ? Output : unknown

/** The most issues that a message lists. */
const ISSUES_MAX = 10

const ISSUES = /* @__PURE__ */ new WeakMap<object, readonly SchemaIssue[]>()

/** Remembers why a validator has refused a value. A field of the error would travel with it. */
export function withIssues(error: Error, issues: readonly SchemaIssue[] = []): Error {
  ISSUES.set(error, issues)
  return error
}

/** The places that the validator has named, if this was thrown with withIssues(). */
export function refusedPathsOf(thrown: unknown): Path[] {
  return Array.from(ISSUES.get(thrown as object) ?? [], pathOf)
}

/** Such as "arguments[0].colour: Required; arguments[1]: Too small". */
export function formatIssues(issues: readonly SchemaIssue[], root: string): string {
  const texts = [...issues].slice(0, ISSUES_MAX).map((issue) => formatIssue(issue, root))
  return texts.join('; ') + andMore(issues.length - texts.length, '; ')
}

function formatIssue(issue: SchemaIssue, root: string): string {
  const path = pathOf(issue)
  return path.length === 0 ? issue.message : `${root}${formatPath(path)}: ${issue.message}`
}

function pathOf({ path }: SchemaIssue): Path {
  return Array.from(path ?? [], (step) => {
    const key = typeof step === 'object' ? step.key : step
    return typeof key === 'number' ? key : String(key)
  })
}

/** Whether it is a promise, also one of another library or vm context. */
export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function'
}
