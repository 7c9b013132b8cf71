/** Lets a benchmark compare builds of which one does not have an option yet. */

import type { LyreOptions } from 'lyre'

/** @returns no options if the build refuses them. It then behaves in that way by default. */
export function acceptedBy(build: typeof import('lyre'), options: LyreOptions): LyreOptions {
  try {
    build.createLyre({ ...options, interface: '127.0.0.1' })
    return options
  } catch {
    return {}
  }
}
