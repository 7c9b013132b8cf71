/** A laptop, and machines that are folders with stand-ins for ssh, sudo and systemd. */

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Test } from 'tap'
import { ownFiles } from '../../src/fleet/installer/lyre-package-files.ts'
import { Command, MAIN } from './command.ts'
import { newFolder } from './folders.ts'
import { freePort } from './nodes.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const FIXTURES = `${ROOT}/test/fixtures/install`
export const NEEDS_MOUNTS = {
  skip:
    spawnSync('unshare', ['--mount', '--uts', 'true']).status !== 0 &&
    'only root on Linux can mount',
}
export const PROGRAM = `import { hostname } from 'node:os'
import { startLyre } from 'lyre'
const lyre = await startLyre({ name: process.argv[2] ?? hostname() + '/app' })
lyre.set('mode', process.env.MODE ?? 'none')
`

export function write(path: string, content: string | Uint8Array, mode = 0o644): void {
  fs.mkdirSync(dirname(path), { recursive: true })
  fs.writeFileSync(path, content, { mode })
}

/** A laptop with a project. */
export async function begin(t: Test) {
  const top = newFolder(t)
  const project = `${top}/project`
  write(`${project}/package.json`, '{ "dependencies": { "lyre": "*" } }')
  write(`${project}/app/main.mjs`, PROGRAM, 0o600)
  for (const [name, path] of ownFiles(ROOT))
    write(`${project}/node_modules/lyre/${name}`, fs.readFileSync(path))

  const env = {
    PATH: `${FIXTURES}:${process.env.PATH}`,
    HOME: top,
    MACHINES: top,
    NODE: process.execPath,
    LYRE_INTERFACE: '127.0.0.1',
    LYRE_PORT: String(await freePort()),
    LYRE_INSTALL_PROBATION: '1s',
    LYRE_INSTALL_ENV: 'LYRE_INTERFACE=127.0.0.1',
  }

  const run = async (command: string, args: readonly string[], input = '') => {
    const child = new Command(spawn(command, args, { cwd: project, env }))
    const lines: string[] = []
    child.process.stdout?.on('data', (chunk) => lines.push(String(chunk)))
    child.process.stdin?.end(input)
    return { code: await child.exited, text: lines.join(''), errors: child.errors }
  }

  const addMachine = (host: string, hostName: string, password?: string): string => {
    const root = `${top}/${host}`
    for (const name of ['usr', 'proc', 'dev', 'tmp', 'run', 'opt', 'var/lib'])
      fs.mkdirSync(`${root}/${name}`, { recursive: true })
    for (const name of ['bin', 'lib', 'lib64']) fs.symlinkSync(`usr/${name}`, `${root}/${name}`)

    write(`${root}/home/owner/.nvm/versions/node/v20/bin/node`, '')
    write(`${root}/etc/hostname`, hostName)
    write(
      `${root}/etc/passwd`,
      'root:x:0:0::/root:/bin/sh\nowner:x:1000:1000::/home/owner:/bin/sh\n',
    )
    write(`${root}/etc/group`, 'root:x:0:\ndialout:x:20:\nowner:x:1000:\n')

    for (const name of ['systemctl', 'journalctl', 'sudo'])
      write(`${root}/local/bin/${name}`, fs.readFileSync(`${FIXTURES}/${name}`), 0o755)
    if (password !== undefined) {
      write(`${root}/etc/password`, password)
      write(
        `${root}/local/bin/id`,
        '#!/bin/sh\n[ "$1" = -u ] && echo 1000 || exec /usr/bin/id "$@"',
        0o755,
      )
    }

    t.teardown(() => {
      const units = fs
        .readdirSync(`${root}/run`)
        .flatMap((name) => /(.*)\.pid$/.exec(name)?.[1] ?? [])
      execFileSync(`${FIXTURES}/ssh`, ['--', host, `systemctl stop ${units.join(' ')}`], { env })
    })
    return root
  }

  return {
    top,
    project,
    env,
    addMachine,
    lyre: (line: string, input?: string) =>
      run(process.execPath, [MAIN, ...line.split(' ')], input),
    on: (host: string, command: string) => run('ssh', ['--', host, command]),
  }
}
