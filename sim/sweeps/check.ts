// check(), for test runners. The threads and files that it needs are loaded at its first call.

import type { CheckOptions, CheckResult } from './check-types.ts'

/**
 * Plays the scenario of a file with many seeds, in worker threads, as `lyre sim FILE` does.
 * @param file a path, or a URL such as `new URL('./shop.mjs', import.meta.url)`. Its default export
 *   is the scenario.
 * @throws Error if a check fails, a run hangs or two runs of a seed differ; the message has the
 *   report. UsageError if an option or the scenario is wrong.
 */
export async function check(
  file: string | { readonly href: string },
  options: CheckOptions = {},
): Promise<CheckResult> {
  const { checkFile } = await import('./check-runner.ts')
  try {
    return await checkFile(file, options)
  } catch (error) {
    // Start the stack at the caller of check(), because test runners show the first frame.
    if (error instanceof Error && error !== options?.signal?.reason) {
      Error.captureStackTrace(error, check)
    }
    throw error
  }
}
