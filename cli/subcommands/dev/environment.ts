// The variables of a program in development. None of them leads to a real network, key or secret.

import { join } from 'node:path'
import { DEV_NETWORK_VARIABLE, type Environment } from '../../../src/node/options/flag-options.ts'
import { readEnvFile } from '../../../src/project/env-file.ts'
import type { Project, ProjectMachine, ProjectProgram } from '../../../src/project/model.ts'
import type { ProgramDescription } from '../../../src/project/program-description.ts'
import { variablesOffSite } from '../../../src/project/program-description.ts'
import { devNetworkOf, machinesFolderOf } from '../../shared/dev-folder.ts'
import { toolVariables } from './user-tools.ts'

export const DEV_ENV_FILE = '.env.development'

/** What programs need of the user's shell. Any other variable may be a real secret. */
const INHERITED = [
  /^(PATH|USER|LOGNAME|SHELL|TMPDIR|LANG|LANGUAGE|LC_\w+|TZ|TERM|NO_COLOR|DEBUG)$/i,
  /^(DISPLAY|WAYLAND_DISPLAY|XAUTHORITY|XDG_(?!\w+_HOME$)\w+|DBUS_\w+|(DY)?LD_LIBRARY_PATH|SSL_CERT_\w+)$/,
  /^(NODE_(OPTIONS|PATH|DEBUG|EXTRA_CA_CERTS)|VSCODE_INSPECTOR_OPTIONS|JAVA_HOME)$/,
  /^(PYTHON(PATH|HOME)|PYENV_\w+|VIRTUAL_ENV|CONDA_PREFIX)$/,
  /^(SYSTEM(ROOT|DRIVE)|WINDIR|COMSPEC|PATHEXT|TE?MP|USER(PROFILE|NAME)|(LOCAL)?APPDATA)$/i,
]

/** The variables that all processes of a device have. */
export function deviceVariables(
  project: Project,
  device: string,
  shell: Environment,
  own: Environment = {},
): Environment {
  const network = devNetworkOf(project, device)
  return {
    ...pick(shell, (name) => INHERITED.some((pattern) => pattern.test(name))),
    ...toolVariables(shell),
    ...own,
    [DEV_NETWORK_VARIABLE]: JSON.stringify(network),
    LYRE_INTERFACE: network.interface,
    LYRE_PORT: String(network.beaconPort),
    LYRE_KEY_FILE: network.networkKey,
    LYRE_OPEN: '0',
    LYRE_ALLOW_VOLATILE: '1',
  }
}

/** The variables that the project gives a program. */
export function programVariables(
  project: Project,
  program: ProjectProgram,
  description: ProgramDescription,
): Environment {
  const secrets = project.programs.flatMap((one) => one.secrets)
  const isAllowed = (name: string): boolean =>
    program.secrets.includes(name) || !secrets.includes(name)

  return {
    ...variablesOffSite(description),
    ...pick(readEnvFile(project, DEV_ENV_FILE), isAllowed),
    LYRE_STATE: description.home,
    // os.homedir() reads this variable on Windows.
    ...(process.platform === 'win32' && { USERPROFILE: description.home }),
  }
}

export function devHomeOf(
  project: Project,
  machine: ProjectMachine,
  program: ProjectProgram,
): string {
  return join(machinesFolderOf(project), machine.name, 'state', program.name)
}

function pick(variables: Environment, isWanted: (name: string) => boolean): Environment {
  return Object.fromEntries(Object.entries(variables).filter(([name]) => isWanted(name)))
}
