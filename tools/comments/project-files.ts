import { execFileSync } from 'node:child_process'
import { statSync } from 'node:fs'

/** These are copies of what releases and other programs wrote. */
const RECORDED = /^test\/fixtures\/(?:samples|vectors)\//

/** The paths of the files that a formatter may change, including those not yet committed. */
export function projectFiles(): string[] {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
  return execFileSync('git', args, { encoding: 'utf8' })
    .split('\0')
    .filter((path) => !RECORDED.test(path) && statSync(path, { throwIfNoEntry: false })?.isFile())
}
