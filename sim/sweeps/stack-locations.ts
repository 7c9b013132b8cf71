// Reduces a thread's stack trace to the file and line in the user's code.

import { userSite } from '../scenarios/stack-traces.ts'

/**
 * Matches the stack frames to hide: those of the inspector's expression, of compilers, and of
 * another copy of Lyre.
 */
const FOREIGN =
  /^\s+at .*(<anonymous>:\d|node_modules[\\/](lyre|tsx|vite|esbuild|@tapjs)[\\/]).*$/gm

/** The message of a stack, and the place in the user's code. */
export function messageWithPlace(stack: string): string {
  return stack.replaceAll(/\n\s+at .*/g, '').trimEnd() + placeIn(stack)
}

/** The place in the user's code as a line to append, if a stack has one. */
export function placeIn(stack: string): string {
  const site = userSite({ stack: stack.replaceAll(FOREIGN, '') })
  return site === undefined ? '' : `\n  at ${site}`
}
