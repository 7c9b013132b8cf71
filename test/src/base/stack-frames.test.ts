/** The line of the program that a warning names. */

import t from 'tap'
import { userPlaceOf } from '../../../src/base/stack-frames.ts'

const OF_COMMAND = [
  '    at processTicksAndRejections (native:7:39)',
  '    at async Command.parseAsync (/app/node_modules/commander/lib/command.js:1122:5)',
]

t.test('the stack of lyre pipe has no line of a program, on Node.js or Bun', async (t) => {
  for (const frame of OF_COMMAND) t.equal(userPlaceOf(`Error\n${frame}`), undefined)
})

t.test('a program that is installed as a package keeps its line', async (t) => {
  const place = '/usr/lib/node_modules/door/main.js:3:7'
  t.equal(userPlaceOf(['Error', `    at ${place}`, ...OF_COMMAND].join('\n')), place)
})
