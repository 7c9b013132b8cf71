// Writes the text of a project file for programs that exist already.

import { posix } from 'node:path'
import type { Survey } from '../../../src/project/survey.ts'

const NAME_LENGTH_MAX = 40

/** Turns the name of a package, a folder or a file into one that the project file accepts. */
export function plainNameOf(text: string): string {
  const name = text.toLowerCase().replace(/[^a-z\d_]+/g, '-')
  return name.slice(0, NAME_LENGTH_MAX).replace(/^[-_]+|-+$/g, '') || 'app'
}

/** All programs begin on one machine and without rights, because only their author knows better. */
export function draftProjectFile(name: string, build: string | undefined, survey: Survey): string {
  const quote = JSON.stringify
  const files = byProgramName(survey.programs)
  const programs = Array.from(
    files,
    ([program, file]) => `    ${quote(program)}: { ${commandOf(file, survey.args)}, "may": {} }`,
  )
  const names = Array.from(files.keys(), (program) => quote(program)).join(', ')
  const buildLine = `\n  "build": ${quote(build)}, // runs before lyre dev, sim, install and deploy`
  const excludeLine = survey.exclude ? `\n  "exclude": ${quote(survey.exclude)},` : ''

  return `{
  "$schema": "./node_modules/lyre/lyre.schema.json",
  "name": ${quote(name)},${build === undefined ? '' : buildLine}
  "app": ${quote(survey.app)}, // the folder that is copied to the machines${excludeLine}
  "programs": {
    // lyre dev names each right that is missing, such as "may": { "set": ["temperature"] }
${programs.join(',\n')}
  },
  "machines": {
    // lyre install connects to pi-1.local, unless you add "ssh": "USER@HOST"
    "pi-1": { "programs": [${names}] }
  },
  "roles": {
    "everyone": {} // machines have no rights beyond those of their programs
  }
}
`
}

function commandOf(file: string, args: readonly string[] = []): string {
  const word = /[\s']/.test(file) ? `"${file}"` : file
  const command = [word, ...args].join(' ')
  return file.endsWith('.py')
    ? `"lyre": ${JSON.stringify(`pipe -- python3 ${command}`)}`
    : `"run": ${JSON.stringify(command)}`
}

/** `door.js` and `door/index.js` are both named door, and the second of them door-2. */
function byProgramName(files: readonly string[]): Map<string, string> {
  const named = new Map<string, string>()
  for (const file of files) {
    const stem = file.replace(/\.\w+$/, '').replace(/(?<!^src)\/(index|main)$/, '')
    const wanted = plainNameOf(posix.basename(stem))
    let name = wanted
    for (let count = 2; named.has(name); count++) name = `${wanted}-${count}`
    named.set(name, file)
  }
  return named
}
