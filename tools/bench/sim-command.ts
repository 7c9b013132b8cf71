// Runs `lyre sim` in a project, and takes its processor time.

import { spawnSync } from 'node:child_process'

/**
 * @param args what follows `lyre sim`.
 * @returns seconds. The shell's `times` also counts child processes, such as esbuild and tsc.
 */
export function timeSim(cwd: string, verdict: string, args: readonly string[]): number {
  const main = 'node_modules/lyre/dist/src/cli/main.js'
  const command = [process.execPath, main, 'sim', ...args, '--json']
  const { stdout, stderr, error } = spawnSync('sh', ['-c', '"$@"; times', 'sh', ...command], {
    cwd,
    encoding: 'utf8',
    maxBuffer: 2 ** 30,
  })
  if (error !== undefined) throw error

  const [result = '', , ofChildren = ''] = stdout.trimEnd().split('\n').slice(-3)
  if (!result.startsWith('{') || JSON.parse(result).verdict !== verdict) {
    throw new Error(`lyre sim ${args.join(' ')} should have ${verdict}: ${result}\n${stderr}`)
  }
  const times = [...ofChildren.replaceAll(',', '.').matchAll(/(\d+)m([\d.]+)s/g)]
  return times.reduce((sum, [, minutes, rest]) => sum + 60 * Number(minutes) + Number(rest), 0)
}
