/** Packages read members of Node.js that few programs use, so none may be missing by accident. */

import { execFileSync } from 'node:child_process'
import { builtinModules } from 'node:module'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { newFolder } from '../../../support/folders.ts'
import { playFile } from './without-node.ts'

const PROGRAM = fileURLToPath(new URL('module-members.mjs', import.meta.url))
/** The others are internal, or print a warning when they load. */
const MODULES = builtinModules.filter((name) => !/^(_|node:|(punycode|sys|wasi)$)/.test(name))

/** The members that the simulator leaves out on purpose, by the reason. */
const GAPS = {
  'only an inspector uses them': /^(console\.(context|createTask)|process\.debugPort)$/,
  'Linux lacks them': /^fs\.lchmod(Sync)?$/,
  'it would write to the real disk': /^fs\.Utf8Stream$/,
  'they show or end the real process':
    /^process\.(domain|finalization|moduleLoadList|reallyExit|sourceMapsEnabled)$/,
  'they are undocumented copies of options':
    /^net\.Server\.(allowHalfOpen|highWaterMark|keepAlive\w*|noDelay|pauseOnConnect)$/,
  'a handle of a file emits no events':
    /^FileHandle\.(emit|eventNames|getAsyncId|off|on|once|\w*[lL]istener\w*)$/,
}

t.test('each module has the members of the real one, except for the intended gaps', async (t) => {
  const options = { cwd: newFolder(t), encoding: 'utf8', stdio: 'pipe' } as const
  const real = execFileSync(process.execPath, [PROGRAM, ...MODULES], options)
    .trim()
    .split('\n')
  const { failure, output } = await playFile(PROGRAM, { args: MODULES })
  const simulated = new Set(output)
  const isIntended = (member: string): boolean =>
    Object.values(GAPS).some((gap) => gap.test(member))

  t.equal(failure, undefined)
  t.ok(real.includes('stream.EventEmitter'), 'inherited members count')
  t.strictSame(
    real.filter((member) => !simulated.has(member) && !isIntended(member)),
    [],
  )
})
