/** An await that nothing can end. */

import { spawnSync } from 'node:child_process'
import t from 'tap'

function errorsOf(code) {
  return spawnSync(process.execPath, ['--input-type=module', '-e', code], { encoding: 'utf8' })
    .stderr
}

/** Node.js 22.12 decides on the exit code only after the handlers of `exit` have run. */
function hidesUnsettledAwait() {
  const handler = "process.on('exit', (code) => console.error('code', process.exitCode ?? code))"
  return errorsOf(`${handler}; await new Promise(() => {})`).includes('code 0')
}

t.test('a program that awaits a simulation without running it is told why it hangs', async (t) => {
  const head =
    "import { Simulation } from 'lyre/sim'; const simulation = new Simulation({ seed: 1 })"
  t.match(errorsOf(`${head}; await simulation.sleep(1)`), /virtual time stands still/, {
    skip: hidesUnsettledAwait() && 'this Node.js does not tell a program that it hangs',
  })
  t.equal(errorsOf(`${head}; void simulation.sleep(1)`), '')
})
