// Keeps the user's tools working for a program that has a HOME of its own.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Environment } from '../../../src/node/options/flag-options.ts'

/** Variables that say where a tool keeps its files, each with its default in the user's home. */
const PLACES: Readonly<Record<string, string>> = {
  PYTHONUSERBASE: '.local',
  PYENV_ROOT: '.pyenv',
  UV_PYTHON_INSTALL_DIR: '.local/share/uv/python',
  ASDF_DATA_DIR: '.asdf',
  MISE_DATA_DIR: '.local/share/mise',
  MISE_CONFIG_DIR: '.config/mise',
  MISE_STATE_DIR: '.local/state/mise',
  VOLTA_HOME: '.volta',
  NVM_DIR: '.nvm',
  RBENV_ROOT: '.rbenv',
  RUSTUP_HOME: '.rustup',
  CARGO_HOME: '.cargo',
  XAUTHORITY: '.Xauthority',
}

/** Leads `pip --user` and the shims of version managers to the real home. */
export function toolVariables(shell: Environment): Environment {
  const { HOME: home } = shell
  const found = Object.entries(PLACES).map(([name, place]) => {
    // On Windows, these tools do not go by HOME.
    if (shell[name] || !home || process.platform === 'win32') return [name, shell[name]]
    const isOfMac = name === 'PYTHONUSERBASE' && existsSync(join(home, 'Library', 'Python'))
    const path = isOfMac ? askPython(shell) : join(home, place)
    return [name, existsSync(path) ? path : undefined]
  })
  return Object.fromEntries(found.filter(([, value]) => value))
}

/** On macOS, the folder has the version of Python in its name. */
function askPython(env: Environment): string {
  const { stdout } = spawnSync('python3', ['-m', 'site', '--user-base'], { env, encoding: 'utf8' })
  return stdout?.trim() ?? ''
}
