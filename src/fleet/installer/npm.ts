// Has the machine's npm install one package into a folder, and explains why that has failed.

import { existsSync, realpathSync } from 'node:fs'
import { dirname } from 'node:path'
import type { MissingBuild } from '../../libraries/updates/deploy/native-plan.ts'
import type { Machine, Outcome } from '../systemd/machine.ts'

const APT = 'sudo apt-get update && sudo apt-get install --no-install-recommends'
const ERROR_LINES_MAX = 15
const FLAGS = [
  '--include=optional',
  '--no-audit',
  '--no-fund',
  '--no-update-notifier',
  '--loglevel=error',
  // By default, npm tries each request for more than a minute.
  '--fetch-retry-mintimeout=1000',
  '--fetch-retry-maxtimeout=2000',
]

const NO_COMPILER =
  /not found: make|(?:\bg?cc|[gc]\+\+|make): (?:No such file|(?:command )?not found)|find any Python/i
const NO_HEADERS = /gyp ERR!.*headers\.tar\.gz|common\.gypi not found|node(?:_api)?\.h: No such/
const NO_LIBRARY = /fatal error: (\S+): No such file/
const NO_REGISTRY =
  /^npm \S+ code (?:ENOTFOUND|EAI_AGAIN|ECONN|E\w+UNREACH|ENOTCACHED|E5\d\d|\w*TIME|\w*CERT)/m
const NO_ACCESS = /^npm \S+ code E40\d/m

/** @throws Error whose first line names the command that helps. */
export async function installWithNpm(
  machine: Machine,
  folder: string,
  { name, version, dependencies }: MissingBuild,
): Promise<void> {
  const project = {
    private: true,
    dependencies: { [name]: version },
    overrides: dependencies,
    // npm 12 runs only the install scripts that are approved here.
    allowScripts: Object.fromEntries(
      [name, ...Object.keys(dependencies)].map((one) => [one, true]),
    ),
  }
  await machine.write(`${folder}/package.json`, JSON.stringify(project))

  const install = (...flags: readonly string[]): Promise<Outcome> =>
    runNpm(machine, 'install', '--prefix', machine.at(folder), ...FLAGS, ...flags)
  let outcome = await install('--prefer-offline')
  // The list of versions in the cache may be older than this version.
  if (outcome.errors.includes('code ETARGET')) outcome = await install('--prefer-online')
  // Newer npm caches the full metadata of packages, which Debian's asks for only with --before.
  else if (NO_REGISTRY.test(outcome.errors)) {
    const cached = await install('--offline', '--before=9999-01-01')
    if (!NO_REGISTRY.test(cached.errors)) outcome = cached
  }
  if (outcome.isOk) return

  const id = `${name}@${version}`
  if (!(await runNpm(machine, '--version')).isOk) {
    throw new Error(
      `${id} needs npm, which is missing or does not start. Run there: ${APT} npm build-essential`,
    )
  }
  const lines = outcome.errors.split('\n').filter((line) => !/gyp info|stack +at /.test(line))
  const cause = `npm cannot install ${id}${adviceFor(outcome.errors, id)}`
  throw new Error([cause, ...lines.slice(-ERROR_LINES_MAX)].join('\n'))
}

function runNpm(machine: Machine, ...args: readonly string[]): Promise<Outcome> {
  const { node } = machine.options
  const { PATH: inherited = '/usr/bin:/bin' } = process.env
  // sudo drops the PATH of nvm, and the addon has to be for the Node.js of the services.
  const path =
    which('node', inherited) === node
      ? `${inherited}:${dirname(node)}`
      : `${dirname(node)}:${inherited}`
  const variables = [`PATH=${path}`]

  // node-gyp would download the headers, except Debian's, which knows where they are.
  const prefix = dirname(dirname(node))
  const isOfDebian = which('npm', path)?.startsWith(`${prefix}/share/nodejs/`)
  if (!isOfDebian && existsSync(`${prefix}/include/node/node.h`)) {
    variables.push(`npm_config_nodedir=${prefix}`)
  }
  return machine.attempt('env', ...variables, 'npm', ...args)
}

/** The real path of the command that a shell would run. */
function which(command: string, path: string): string | undefined {
  const folder = path.split(':').find((one) => existsSync(`${one}/${command}`))
  return folder && realpathSync(`${folder}/${command}`)
}

function adviceFor(errors: string, id: string): string {
  if (NO_COMPILER.test(errors)) {
    return `, because the tools to compile it are missing. Run there: ${APT} build-essential python3`
  }
  if (NO_HEADERS.test(errors)) {
    return `, because the headers of Node.js are missing. Connect the machine to the Internet, or with Debian's Node.js run there: ${APT} libnode-dev`
  }
  if (NO_REGISTRY.test(errors)) {
    return ", because it cannot reach the registry. Check the machine's Internet connection and clock with sudo npm ping, or name a mirror there: sudo npm config set registry URL"
  }
  if (NO_ACCESS.test(errors)) {
    return `, because the registry does not give it to root. Run there: sudo npm login && sudo npm view ${id}`
  }
  const [, header] = NO_LIBRARY.exec(errors) ?? []
  if (header === undefined) return ''
  return `, because a library is missing. Install the package that this names: apt-file search ${header}`
}
