// Tells the code of a program's mocks from its own, by the frames of a stack.

import { isAbsolute } from 'node:path'
import type { CallSite } from '../../../src/base/call-site.ts'
import { userPlaceOf } from '../../../src/base/stack-frames.ts'

/** A copy of a program. Only files have these members. */
export interface MockedCopy {
  /** The sources of the mocks that a project file names. */
  readonly mockFiles?: readonly string[]
  /** Whether it has such mocks, or those of the option `modules`. */
  readonly hasMocks?: boolean
  siteIn?(trace: CallSite): string | undefined
}

/** Whose line is the innermost of a stack. Undefined if it has only those of Lyre and Node.js. */
export function ownerOf(trace: CallSite, copy: MockedCopy): 'mock' | 'program' | undefined {
  const site = userPlaceOf(trace.stack)
  if (site === undefined) return undefined
  if (copy.mockFiles?.some((file) => site.startsWith(`${file}:`))) return 'mock'
  // The mocks of `modules` are the only files outside of its bundle that a program calls.
  return isAbsolute(site) && copy.siteIn?.(trace) === undefined ? 'mock' : 'program'
}
