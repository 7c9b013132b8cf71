// Imports a script from the server of the page.

import { ROOT } from '../client/server-url-and-token.ts'

/** Browsers remember that an import has failed, so the next one needs another URL. */
let failureCount = 0

/** @throws Error if the server cannot be reached. */
export async function importScript<Module>(path: string): Promise<Module> {
  try {
    return await import(ROOT + path + (failureCount === 0 ? '' : `?${failureCount}`))
  } catch (cause) {
    failureCount++
    throw new Error('the server cannot be reached: try again', { cause })
  }
}
