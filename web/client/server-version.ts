// A bundled page has its own copy of the client, which may be older or newer than its server.

import { TAB_VERSION } from '../shared/tab-protocol.ts'

let hasWarned = false

/**
 * Warns once if the server is older than this page.
 * @param header the value of `SERVER_HEADER`.
 * @returns why the page cannot work with this server, if it cannot.
 */
export function checkServerVersion(header: string): string | undefined {
  const [, oldest = 0, newest = 0] = /^(\d+)-(\d+)/.exec(header) ?? []
  if (TAB_VERSION < Number(oldest)) {
    return "this page is too old for its server: upgrade lyre in the page's project, and build it again"
  }

  if (TAB_VERSION > Number(newest) && !hasWarned) {
    hasWarned = true
    console.warn(
      'the server has an older Lyre than this page, so it may lack features, or start a call ' +
        'after its timeout: upgrade lyre on the server',
    )
  }
  return undefined
}
