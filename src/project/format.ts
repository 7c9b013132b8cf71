// All settings of the project file. `npm run tables` writes lyre.schema.json from this.

import { fits, TEXT_BYTES_MAX } from '../../protocol/zre/zre.ts'
import { UsageError } from '../errors.ts'
import { checkDeviceName, checkNodes, checkRoles } from '../node/devices/list-editor.ts'
import { parsePort, TEXT_OPTIONS } from '../node/options/flag-options.ts'
import { machineShapes } from './machine-settings.ts'
import { DEFAULT_GROUP, parseTimeoutMs } from './setting-parsers.ts'
import {
  boolean,
  described,
  list,
  map,
  matching,
  number,
  object,
  parsed,
  type Shape,
  string,
  type ValueOf,
} from './shapes.ts'
import {
  endpoint,
  fileCommand,
  folder,
  grants,
  line,
  lyreCommand,
  parseInnerPath,
  path,
  plainName,
  variableName,
  variables,
} from './values.ts'

/** A line that stays as it is written, if `check` accepts it. */
function checked(check: (text: string) => unknown): Shape<string> {
  return parsed(line, (text) => {
    check(text)
    return text
  })
}

const { port, connect, gossipConnect, beaconInterval, mdns, scan, ipv6, logLevel, allowVolatile } =
  TEXT_OPTIONS

const NETWORK = object(
  {
    port: described(
      port.what,
      parsed(number, (value) => parsePort(String(value))),
    ),
    connect: described(connect.what, list(endpoint)),
    gossipConnect: described(gossipConnect.what, list(endpoint)),
    beaconInterval: described(beaconInterval.what, checked(beaconInterval.parse)),
    mdns: described(mdns.what, boolean),
    scan: described(scan.what, boolean),
    ipv6: described(ipv6.what, boolean),
    logLevel: described(logLevel.what, checked(logLevel.parse)),
    allowVolatile: described(allowVolatile.what, boolean),
    key: described('the key file on your computer, such as ~/keys/shed.key', line),
  },
  {
    misplaced: new Map(
      (['interface', 'awaitInterface', 'mailboxPort', 'advertise', 'gossipBind'] as const).map(
        (key) => [
          key,
          `it differs between computers, so set ${TEXT_OPTIONS[key].variable} in "env"`,
        ],
      ),
    ),
  },
)

/** At the top of the file, these are the defaults for all machines. */
const MACHINE_DEFAULTS = {
  env: described('environment variables for the programs', variables),
  ...machineShapes(),
}

const PROGRAM = object({
  run: described('a file for Node.js in "app", with its arguments', fileCommand),
  lyre: described('a command of Lyre, such as: pipe -- python3 camera.py', lyreCommand),
  may: described('the names or patterns for which it has each right', grants),
  nodes: described(
    'plain names reserved for its nodes',
    list(checked((name) => checkNodes([name]))),
  ),
  env: described('environment variables, which override those of its machine', variables),
  secrets: described(
    'the names of variables whose values are not in this file',
    list(variableName),
  ),
})

const MACHINE = object(
  {
    programs: described('the names of the programs that it runs', list(line)),
    ssh: described(
      'its destination for ssh (default NAME.local)',
      matching(/^[^\s-]\S*$/, 'it has to be HOST or USER@HOST. Put options into ~/.ssh/config'),
    ),
    roles: described(
      'further roles in the list of devices',
      list(checked((role) => checkRoles([role]))),
    ),
    ...MACHINE_DEFAULTS,
  },
  { required: ['programs'] },
)

const GROUP = checked((group) => {
  if (!fits(group, TEXT_BYTES_MAX)) throw new UsageError('it can have up to 255 bytes')
})

const BUILD = checked((command) => {
  if (/ --watch( |$)/.test(command)) throw new UsageError('it has to end: leave out --watch')
})

export const FORMAT = object(
  {
    $schema: described('the path of this schema, for editors', string),
    name: described('the name of the application on the machines', plainName),
    build: described('a command that runs before dev, sim, install and deploy', BUILD),
    app: described('the folder that travels to the machines (default: that of this file)', folder),
    include: described('files and folders to copy into "app" after the build', list(path)),
    exclude: described('paths of "app" that stay behind, as in .gitignore', list(line)),
    data: described('files and folders of "app" that all versions share', list(path)),
    group: described(
      `the group in which machines get updates (default ${DEFAULT_GROUP}, or ${DEFAULT_GROUP}-bench in bench.jsonc)`,
      GROUP,
    ),
    probation: described(
      'how long a new version has to run well (default 30s)',
      parsed(line, parseTimeoutMs),
    ),
    network: described('settings for all nodes of the site', NETWORK),
    mocks: described(
      'the files of "app" that replace a package or a ./file in dev and sim',
      map(checked(parseInnerPath), path),
    ),
    tolerate: described(
      'parts of error messages, and codes of problems, that lyre sim accepts',
      list(line),
    ),
    programs: described('the programs, by name', map(plainName, PROGRAM)),
    machines: described('the machines, by name', map(parsed(plainName, checkDeviceName), MACHINE)),
    roles: described('the rights of other roles, such as everyone and tab', map(plainName, grants)),
    ...MACHINE_DEFAULTS,
  },
  { required: ['name', 'programs', 'machines'] },
)

/** The settings as the file has them, without defaults. */
export type FileSettings = ValueOf<typeof FORMAT>

export function jsonSchema(): object {
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'The project file of Lyre',
    allowComments: true,
    allowTrailingCommas: true,
    ...FORMAT.schema,
  }
}
