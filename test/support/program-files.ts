import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { newFolder } from './folders.ts'
import { play } from './scenarios.ts'

/**
 * Writes a project.
 * @param files a text stands for `main.mjs`.
 * @returns the path of the first file.
 */
export function writeProject(t, files) {
  const folder = newFolder(t)
  const all = typeof files === 'string' ? { 'main.mjs': files } : files
  for (const [path, text] of Object.entries({ ...all, 'package.json': '{}' })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  return join(folder, Object.keys(all)[0])
}

/**
 * Runs a file as the program `ada`.
 * @param options those of the program, and `schedule` with the faults. `more` gets the tools of the
 *   scenario and the program.
 * @returns the verdict, with the copy and its output.
 */
export async function playFile(file, { schedule = [], more = () => {}, ...options } = {}) {
  let copies = []
  const define = (tools) => {
    const ada = tools.program('ada', file, options)
    copies = ada.copies
    tools.always('nothing', () => true)
    more(tools, ada)
  }
  const verdict = await play(define, schedule, { calmMs: 6_000 })
  const [copy] = copies
  return { ...verdict, copy, output: copy.output }
}

/** The lines that a program prints. The run has to pass. */
export async function printedBy(t, files, options = {}) {
  const { failure, output } = await playFile(writeProject(t, files), options)
  if (failure !== undefined) throw new Error(`${failure.text}\n${failure.stack}`)
  return output
}
