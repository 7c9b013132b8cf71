/**
 * The reporter of .taprc: TAP without the assertions that passed. It leaves a line for each
 * process, the failures, what tests print, and the totals. tap's own reporters draw the screen
 * again for each assertion, also where there is no terminal.
 */

import { Transform } from 'node:stream'

/**
 * Lines of TAP that report no problem. The results and totals of the whole run are not indented, so
 * they stay.
 */
const ROUTINE = /^(\s*|TAP version \d+|\s*\d+\.\.\d+.*|\s*# Subtest.*|\s+(ok \d+|#).*)$/

// biome-ignore lint/style/noDefaultExport: tap loads the default export.
export default class Reporter extends Transform {
  #unfinished = ''
  /** The line that ends the details of a failure, while they are passing through. */
  #detailsEnd

  constructor() {
    super({ decodeStrings: false })
  }

  _transform(text, _encoding, done) {
    const lines = (this.#unfinished + text).split('\n')
    this.#unfinished = lines.pop()
    for (const line of lines) if (this.#isShown(line)) this.push(`${line}\n`)
    done()
  }

  _flush(done) {
    done(null, this.#unfinished)
  }

  #isShown(line) {
    if (this.#detailsEnd !== undefined) {
      if (line === this.#detailsEnd) this.#detailsEnd = undefined
      return true
    }
    if (/^ +---$/.test(line)) this.#detailsEnd = line.replace('---', '...')
    return !ROUTINE.test(line)
  }
}
