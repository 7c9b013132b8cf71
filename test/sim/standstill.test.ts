/** An await that nothing can end. */

import { spawnSync } from 'node:child_process'
import t from 'tap'

t.test('a program that awaits a simulation without running it is told why it hangs', async (t) => {
  const errorsOf = (line) => {
    const code = `import { Simulation } from 'lyre/sim'; const simulation = new Simulation({ seed: 1 }); ${line}`
    return spawnSync(process.execPath, ['--input-type=module', '-e', code], { encoding: 'utf8' })
      .stderr
  }
  t.match(errorsOf('await simulation.sleep(1)'), /virtual time stands still/)
  t.equal(errorsOf('void simulation.sleep(1)'), '')
})
