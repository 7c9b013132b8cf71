// `lyre mqtt`: bridges the network to an MQTT broker until a signal arrives, or deletes what the
// broker keeps of a node.

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { Option } from 'commander'
import { decodeLeniently } from '../../src/base/text-encoding.ts'
import { pluralize, sanitize } from '../../src/base/wording.ts'
import { UsageError } from '../../src/index.ts'
import {
  bridgeMqtt,
  forgetMqttNode,
  type MqttBridgeOptions,
  type MqttBridgeState,
  type MqttBrokerOptions,
} from '../../src/libraries/mqtt/index.ts'
import { warningLines } from '../shared/event-formatter.ts'
import {
  integer,
  listed,
  type NodeSettings,
  parsePath,
  parseText,
  parseTimeoutMs,
  withJson,
  withMetrics,
  withName,
  withNetwork,
} from '../shared/flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import type { Subcommand } from '../shared/subcommand.ts'
import { OWN_WARNINGS, type Visit, visit } from '../shared/subcommand-runner.ts'

/** The flags of `lyre mqtt`. */
interface MqttSettings extends NodeSettings {
  readonly site?: string
  readonly value?: readonly string[]
  readonly call?: readonly string[]
  readonly homeAssistant?: true
  readonly device?: readonly string[]
  readonly deviceOffline?: readonly string[]
  readonly deviceCommand?: readonly string[]
  readonly deviceIgnore?: readonly string[]
  /** Milliseconds. */
  readonly deviceTimeout?: number
  readonly link?: readonly string[]
  readonly proxiesMax?: number
  readonly forget?: string
  readonly user?: string
  readonly password?: string
  readonly ca?: string
  readonly cert?: string
  readonly certKey?: string
  readonly serverName?: string
  readonly discoveryPrefix?: string
}

/**
 * Maps the library's option names, with which its error messages start, to the corresponding flags.
 */
const FLAGS: ReadonlyMap<string, string> = new Map([
  ['url', 'the URL'],
  ['site', '--site'],
  ['values', '--value'],
  ['groups', '--group'],
  ['calls', '--call'],
  ['devices', '--device'],
  ['deviceOffline', '--device-offline'],
  ['deviceCommands', '--device-command'],
  ['deviceIgnore', '--device-ignore'],
  ['deviceTimeoutMs', '--device-timeout'],
  ['sites', '--link'],
  ['each of sites', '--link'],
  ['ca', '--ca'],
  ['cert', '--cert'],
  ['key', '--cert-key'],
  ['serverName', '--server-name'],
  ['discoveryPrefix', '--discovery-prefix'],
  ['cert and key', '--cert and --cert-key'],
])

/** Declares the flags and the action of `lyre mqtt`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .argument('<url>', 'the broker: mqtt://HOST[:PORT], or mqtts:// for TLS')
    .option('--site <name>', 'name of this network on the broker', parseText)
    .option('--value <key>', 'publish these values; may end with *', listed)
    .option('--group <group>', 'pass the shouts of this group both ways', listed)
    .option('--call <method>', 'let the broker call it: lamp.set or lamp.*', listed)
    .option('--home-assistant', 'let Home Assistant discover the nodes')
    .option('--discovery-prefix <topic>', 'its prefix (default homeassistant)', parseText)
    .option('--device <topic>', 'show devices as peers; {node} names them', listed)
    .option('--device-offline <topic>', 'their availability: TOPIC[=WORD,...]', listed)
    .option('--device-command <topic>', 'a method of each: TOPIC[=METHOD]', listed)
    .option('--device-ignore <topic>', 'topics that are no device', listed)
    .option(
      '--device-timeout <duration>',
      'a silent device exits (default 1h), or never',
      parseTimeout,
    )
    .option('--link <site>', 'show the nodes of another site as peers', listed)
    .option('--proxies-max <n>', 'limit for such peers (default 128)', integer(1))
    .option('--forget <node>', 'delete a node from the broker, and end', parseText)
    .option('--user <name>', 'user at the broker')
    // Declare --password as a hidden flag, because Commander would echo an unknown
    // --password=SECRET in its error.
    .addOption(new Option('--password <secret>').hideHelp())
    .option('--ca <file>', 'certificate of your own authority, as PEM', parsePath)
    .option('--cert <file>', 'certificate of this client, as PEM', parsePath)
    .option('--cert-key <file>', 'private key of --cert, as PEM', parsePath)
    .option('--server-name <name>', 'name in the certificate of the broker', parseText)

  withMetrics(subcommand, 'let a sealed network use a broker or --metrics without TLS')
  withNetwork(withJson(withName(subcommand))).addHelpText(
    'after',
    `
It needs the package mqtt, and a broker with MQTT 5. Only what you list crosses:
--value, --group, --call, --link and the flags with topics can be given several
times. In a topic, {node} or the first + names a device, and {key} a value; put
double quotes around it. The password comes from LYRE_MQTT_PASSWORD. A second
bridge with the same --site stands by.

Examples:
  lyre mqtt mqtt://localhost --site house --value "*"
  lyre mqtt mqtt://nas --site house --value on --call lamp.set --home-assistant
  lyre mqtt mqtt://nas --site house --device tele/+/SENSOR
  lyre mqtt mqtt://nas --site house --device "{node}/sensor/{key}/state"
  lyre mqtt mqtts://nas --site house --user house --ca ca.crt --link barn
  lyre mqtt mqtt://nas --site house --forget kitchen`,
  )

  subcommand.hook('preAction', () => {
    if (subcommand.getOptionValueSource('password') !== 'cli') return
    subcommand.error('error: others can see flags. Put the password into LYRE_MQTT_PASSWORD.')
  })
  subcommand.setAction(mqtt)
}

function parseTimeout(text: string): number {
  return text === 'never' ? Number.POSITIVE_INFINITY : parseTimeoutMs(text)
}

function mqtt(settings: MqttSettings, io: ProcessIo, url: string): Promise<number> {
  const broker = brokerOf(settings, url)
  // The bridge joins its groups and subscribes to its values by itself.
  return visit({ ...settings, group: [] }, io, (visit) => {
    const options = { ...broker, signal: visit.signal }
    if (settings.forget !== undefined) return forget(visit, settings.forget, options)
    return bridge(visit, { ...options, ...crossingOf(settings) })
  }).catch(reword)
}

/** Rethrows a UsageError with the names of library options replaced by flags. */
function reword(error: unknown): never {
  if (!(error instanceof UsageError)) throw error
  const message = error.message
    .replace(/^.*?(?= (has|needs?) )/, (option) => FLAGS.get(option) ?? option)
    .replace(/npm install mqtt$/, '$&, or npm install --global mqtt beside a global lyre')
  throw new UsageError(message)
}

function brokerOf(settings: MqttSettings, url: string): MqttBrokerOptions {
  const { site, user: username, password } = settings
  if (site === undefined) throw new UsageError('name this network on the broker: --site house')
  return {
    url,
    site,
    username,
    password,
    ca: readPem('--ca', settings.ca),
    cert: readPem('--cert', settings.cert),
    key: readPem('--cert-key', settings.certKey),
    serverName: settings.serverName,
    discoveryPrefix: settings.discoveryPrefix,
  }
}

function crossingOf(settings: MqttSettings): Omit<MqttBridgeOptions, keyof MqttBrokerOptions> {
  const { value: values, group: groups, call: calls, device: devices, link: sites } = settings
  const { homeAssistant, deviceTimeout: deviceTimeoutMs, proxiesMax, inTheClear } = settings
  const { deviceOffline, deviceCommand: deviceCommands, deviceIgnore } = settings
  const topics = { devices, deviceOffline, deviceCommands, deviceIgnore }
  const inbound = { ...topics, deviceTimeoutMs, sites, proxiesMax }
  return { values, groups, calls, homeAssistant, inTheClear, ...inbound }
}

function readPem(flag: string, path: string | undefined): string | undefined {
  if (path === undefined) return undefined
  // The path may be a pasted private key, which the system's error message would print.
  if (path.includes('-----')) throw new UsageError(`${flag} has to be a path, not a file's text`)
  try {
    return decodeLeniently(readFileSync(path))
  } catch (cause) {
    throw new UsageError(`the file of ${flag} cannot be read: ${(cause as Error).message}`)
  }
}

async function bridge(visit: Visit, options: MqttBridgeOptions): Promise<number> {
  const { lyre, signal, print, printJson, warn } = visit
  const { site } = options

  lyre.on('warning', (warning) => {
    const { code, text, afterGoodbye } = warning
    if (afterGoodbye) return
    if (!OWN_WARNINGS.includes(code)) warn(warningLines(warning).join('\n'))
    printJson({ event: 'warning', time: Date.now(), code, text })
  })

  const onState = (state: MqttBridgeState) => {
    print(describeState(sanitize(site), state))
    printJson({ event: 'bridge', time: Date.now(), site, state })
  }

  await lyre.start({ signal })
  const { uuid, name, endpoint } = lyre
  printJson({ event: 'start', time: Date.now(), uuid, name, endpoint, site })

  try {
    const running = await bridgeMqtt(lyre, { ...options, onState })
    if (!signal.aborted) await once(signal, 'abort')
    await running.stop()
  } catch (error) {
    // Ignore the abort error: Ctrl-C is not a failure, even while a slow broker delays the start.
    if (!signal.aborted || error !== signal.reason) throw error
  }
  return 0
}

function describeState(site: string, state: MqttBridgeState): string {
  return {
    connecting: `${site} is connecting to the broker`,
    connected: `${site} is connected to the broker. Ctrl-C ends this`,
    standby: `${site} has another bridge; this one stands by`,
    stopped: `this bridge of ${site} has stopped`,
  }[state]
}

async function forget(visit: Visit, node: string, options: MqttBrokerOptions): Promise<number> {
  const { lyre, print, printJson, printError } = visit
  const { site } = options
  const topics = await forgetMqttNode(lyre, node, options)
  if (topics === 0) {
    printError(`the broker has nothing of ${sanitize(node)} at the site ${sanitize(site)}`, [])
    return 1
  }
  print(`${sanitize(node)} is forgotten: deleted ${pluralize(topics, 'topic')}`)
  printJson({ reply: 'forget', site, node, topics })
  return 0
}
