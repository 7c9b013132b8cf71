/** A debugger that attaches to the process of `lyre sim`. */

import { execFile } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { SourceMap } from 'node:module'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { writeProject } from '../../support/program-files.ts'

const COMMAND = fileURLToPath(new URL('../../../dist/src/cli/main.js', import.meta.url))
const skip = typeof WebSocket === 'undefined' && 'this Node.js has no WebSocket'

/** Connects to the inspector of a child. */
async function attach(child) {
  const [banner] = await once(child.stderr, 'data')
  const socket = new WebSocket(/ws:\S+/.exec(banner)[0])
  const events = new EventEmitter()
  socket.addEventListener('message', ({ data }) => {
    const { id, method, params, result } = JSON.parse(data)
    events.emit(method ?? `answer ${id}`, params ?? result)
  })
  child.stderr.on('data', (text) => text.includes('debugger to disconnect') && socket.close())
  await once(socket, 'open')

  let id = 0
  const ask = async (method, params = {}, event = undefined) => {
    socket.send(JSON.stringify({ id: ++id, method, params }))
    return (await once(events, event ?? `answer ${id}`))[0]
  }
  return { events, ask }
}

t.test('a breakpoint stops in TypeScript, and a long stop ends no run', { skip }, async (t) => {
  const file = writeProject(t, {
    'lyre.jsonc': JSON.stringify({
      name: 'site',
      app: 'app',
      build: 'node -e 0',
      programs: { one: { run: 'main.mjs' } },
      machines: { pi: { programs: ['one'] } },
    }),
    'app/main.mjs': `debugger; await import('./heater.ts')`,
    'app/heater.ts': `type Degrees = number
      setTimeout((degrees: Degrees) => {
        console.log(degrees)
      }, 500, 21)`,
  })
  const args = [COMMAND, 'sim', '--seed', '1', '--faults', 'none', '--hang', '100ms']
  const env = { ...process.env, NODE_OPTIONS: '--inspect-brk=127.0.0.1:0' }
  const child = execFile(process.execPath, args, { cwd: dirname(file), env })
  t.teardown(() => child.kill('SIGKILL'))
  const exited = once(child, 'exit')

  const { events, ask } = await attach(child)
  const scripts = new Map()
  events.on('Debugger.scriptParsed', (script) => scripts.set(script.scriptId, script))
  await ask('Debugger.enable')
  await ask('Runtime.runIfWaitingForDebugger', {}, 'Debugger.paused')
  const resume = async () => (await ask('Debugger.resume', {}, 'Debugger.paused')).callFrames[0]

  const { scriptId, sourceMapURL, endLine } = scripts.get((await resume()).location.scriptId)
  const map = new SourceMap(JSON.parse(atob(sourceMapURL.split(',')[1])))
  const lineNumber = Array.from({ length: endLine }, (_, line) =>
    map.findEntry(line, 99),
  ).findIndex(
    (entry) => /^file:.*heater\.ts$/.test(entry.originalSource) && entry.originalLine === 2,
  )
  await ask('Debugger.setBreakpoint', { location: { scriptId, lineNumber } })

  const { callFrameId } = await resume()
  const expression = 'for (let turn = 0; turn < 2e8; turn++); degrees'
  t.equal((await ask('Debugger.evaluateOnCallFrame', { callFrameId, expression })).result.value, 21)
  await ask('Debugger.disable')
  t.same(await exited, [0, null])
})
