/** `lyre fetch --monitor`, with the script that `lyre install` gives it. */

import { mkdirSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { monitor } from '../../../../cli/subcommands/files/monitor-command.ts'
import { monitorScript } from '../../../../cli/subcommands/install/machine/systemd-units.ts'
import { newFolder } from '../../../support/folders.ts'
import { NEEDS_PROC } from '../../../support/platform.ts'

t.test(
  'a program that crashes or restarts is a problem, and one that was stopped is none',
  NEEDS_PROC,
  async (t) => {
    const folder = newFolder(t)
    mkdirSync(`${folder}/bin`)
    writeFileSync(`${folder}/bin/systemctl`, `#!/bin/sh\ncat ${folder}/state`, { mode: 0o755 })
    writeFileSync(
      `${folder}/monitor.sh`,
      monitorScript({ app: 'app', settings: { programs: [{ name: '' }] } }),
    )
    let [round, problem] = []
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
    monitor(lyre, `sh ${folder}/monitor.sh`, {
      PATH: `${folder}/bin:${process.env.PATH}`,
      RUNTIME_DIRECTORY: folder,
    })
    const problems = []
    for (const [state, id] of [
      ['running', 1],
      ['running', 1],
      ['auto-restart', 1],
      ['running', 2],
      ['running', 3],
      ['running', 3],
      ['dead', 3],
    ]) {
      writeFileSync(`${folder}/state`, `SubState=${state}\nInvocationID=${id}\n`)
      await round({ signal: new AbortController().signal })
      problems.push(problem)
    }
    const failed =
      'monitor-failed: app.service does not keep running: see journalctl --unit app.service'
    t.strictSame(problems, [undefined, undefined, failed, failed, failed, undefined, undefined])
  },
)
