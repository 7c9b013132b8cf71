/** Walks through the rules for local files on a simulated machine. */

import t from 'tap'
import { LOCAL_RULES } from '../../../../src/libraries/updates/machine/local-file-rules.ts'
import { createMachine } from '../../../support/installer.ts'

const DATABASE = 'SQLite format 3\0'
/**
 * An entry for each row. The left version ships `changed`, the other one `shadowed`, and both
 * `kept`.
 */
const ENTRIES = {
  data: 'app/data',
  kept: 'app/kept',
  shadowed: 'app/shadowed',
  cache: 'app/package/__pycache__/code',
  changed: 'app/changed',
  carried: 'app/carried',
  added: 'app/added',
}
const LEFT = { kept: '', changed: '', 'package/code': '' }
const OTHER = { kept: '', shadowed: '' }

for (const kind of ['deploy', 'share', 'rollback']) {
  t.test(`each kind of local entry follows its rule in a ${kind}`, async (t) => {
    const machine = await createMachine({ overwrite: true })
    const { disk, run, calls } = machine
    const write = (...rows) => {
      for (const row of rows) disk.writeFile(`/opt/${ENTRIES[row]}`, DATABASE + row)
    }

    await machine.open()
    await machine.update({ main: 'one', ...(kind === 'rollback' ? OTHER : LEFT) }, ['app/data'])
    await machine.amend({ carried: [ENTRIES.carried] })
    await run(calls.writeFile('/opt/app/data', `${DATABASE}data`))

    const rows = Object.keys(LOCAL_RULES)
    const others = rows.filter((row) => row !== 'data' && row !== 'kept')
    write('kept')
    if (kind === 'rollback')
      machine.options.trial = ({ isReturn }) => isReturn || !!write(...others)
    else write(...others)

    const files = { main: 'two', ...(kind === 'rollback' ? LEFT : OTHER) }
    const step = await machine.update(files, kind === 'deploy' ? [] : undefined)
    t.equal(step.state, kind === 'rollback' ? 'failed' : 'done')

    const tree = `${machine.home}/${machine.state.current.id.slice(0, 16)}/`
    for (const row of rows) {
      const paths = disk.paths().filter((path) => machine.read(path) === DATABASE + row)
      t.not(paths.length, 0, `${row} is not lost`)
      const action = paths.some((path) => path.startsWith(tree)) ? 'moves' : 'stays'
      t.equal(action, LOCAL_RULES[row][kind], row)
    }
  })
}
