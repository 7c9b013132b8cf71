/** `lyre fetch --monitor`. */

import { writeFileSync } from 'node:fs'
import t from 'tap'
import { monitor } from '../../../../cli/subcommands/files/monitor-command.ts'
import { newFolder } from '../../../support/folders.ts'
import { NEEDS_PROC } from '../../../support/platform.ts'

t.test('a command is a problem while it fails', NEEDS_PROC, async (t) => {
  const folder = newFolder(t)
  let round: (context) => Promise<void>
  let problem: string | undefined
  const lyre = {
    every(_, given) {
      round = given
    },
    report(code, text) {
      problem = `${code}: ${text}`
      return () => {
        problem = undefined
      }
    },
  }
  monitor(lyre, `sh ${folder}/monitor.sh`, { PATH: process.env.PATH })
  const problems = []
  for (const code of [0, 1, 0]) {
    writeFileSync(`${folder}/monitor.sh`, `echo no pump; exit ${code}`)
    await round({ signal: new AbortController().signal })
    problems.push(problem)
  }
  t.strictSame(problems, [undefined, 'monitor-failed: no pump', undefined])
})
