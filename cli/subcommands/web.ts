// `lyre web`: serves a page that shows the network, and lets browsers take part.

import { disk, saveFile } from '../../src/index.ts'
import { APPS } from '../../src/project/machine-paths.ts'
import { serveWeb, type WebServer } from '../../web/server/index.ts'
import { warningLines } from '../shared/event-formatter.ts'
import {
  integer,
  listed,
  type NodeSettings,
  parseHostAndPort,
  parsePath,
  withGroups,
  withJson,
  withName,
  withNetwork,
} from '../shared/flags.ts'
import { type JsonLimitSettings, limitsOf, withJsonLimit } from '../shared/json-limit.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import { projectOf } from '../shared/project.ts'
import type { Subcommand } from '../shared/subcommand.ts'
import { OWN_WARNINGS, visit } from '../shared/subcommand-runner.ts'
import { defaultName } from '../shared/user-identity.ts'
import { styled } from '../terminal/control-characters.ts'
import { isColoured } from '../terminal/terminal.ts'

/** The flags of `lyre web`. */
interface WebSettings extends NodeSettings, JsonLimitSettings {
  readonly lan?: true
  readonly listen?: ReturnType<typeof parseHostAndPort>
  readonly app?: string
  readonly token?: string
  readonly linkFile?: string
  readonly alias?: readonly string[]
  readonly frameOrigin?: readonly string[]
  readonly cert?: string
  readonly certKey?: string
  readonly peersMax?: number
  readonly readOnly?: true
}

/** Declares the flags and the action of `lyre web`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .option('--lan', 'let phones and other machines open the dashboard')
    .option(
      '--listen <place>',
      '[HOST:]PORT of the dashboard (default 127.0.0.1, or 0.0.0.0 with --lan; port 5680, or any if that is taken)',
      parseHostAndPort,
    )
    .option('--app <path>', 'also serve a page or a folder of your own, at /app/', parsePath)
    .option(
      '--token <secret>',
      'the secret in the link (default random; none if the network is open and only this machine has the dashboard)',
    )
    .option('--link-file <file>', 'write the link to this file, and do not print it', parsePath)
    .option(
      '--alias <url>',
      'URL of the dashboard at a proxy, or another name of this machine',
      listed,
    )
    .option(
      '--frame-origin <origin>',
      'a site that may show the dashboard or your page in a frame (default none)',
      listed,
    )
    .option('--cert <file>', 'serve HTTPS with this certificate, as PEM', parsePath)
    .option('--cert-key <file>', 'private key of --cert, as PEM (default: in that file)', parsePath)
    .option(
      '--peers-max <n>',
      'how many tabs can join; 0 also forbids calls and downloads (default 32)',
      integer(0, 500),
    )
    .option('--read-only', 'tabs can read, but cannot send, set, call, serve or download')
    .option(
      '--in-the-clear',
      'let other machines open the dashboard of a sealed network without HTTPS',
    )

  withJsonLimit(subcommand, 'the arguments or the result of a call')
  withNetwork(
    withJson(withGroups(withName(subcommand, 'public name (default web@host)'))),
  ).addHelpText(
    'after',
    `
The dashboard shows the shouts of each --group, by default of all groups. Its
chat begins in the first one, by default in CHAT. Everybody who has the link can
do what a node can do, except with --read-only.

Examples:
  lyre web
  lyre web --lan
  lyre web --lan --app page.html
  lyre web --lan --app wall.html --read-only
  lyre web --lan --cert cert.pem --cert-key key.pem
  lyre web --alias https://home.example/lyre/`,
  )
  subcommand.setAction(web)
}

function web(settings: WebSettings, io: ProcessIo): Promise<number> {
  const {
    name = defaultName('web'),
    lan,
    listen,
    group,
    alias: aliases,
    frameOrigin: frameOrigins,
  } = settings
  const { app, token, peersMax, readOnly, inTheClear, cert, certKey } = settings

  const projectName = projectOf(settings, io)?.name ?? installedAppOf(io)
  const host = listen?.host ?? (lan && '0.0.0.0')
  // The server of an observer follows its peers into their groups.
  const own = { ...settings, name, options: limitsOf(settings), isObserver: group === undefined }

  return visit(own, io, async ({ lyre, signal, output, print, printJson }) => {
    const place = { host, port: listen?.port, aliases, token, inTheClear, cert, certKey }
    const page = { app, frameOrigins, peersMax, readOnly, room: group?.[0] }
    const server = await serveWeb(lyre, { ...place, ...page, projectName })

    try {
      lyre.on('warning', (warning) => {
        if (warning.afterGoodbye || OWN_WARNINGS.includes(warning.code)) return
        print(warningLines(warning).join('\n'))
      })

      await lyre.start({ signal })
      if (settings.linkFile === undefined) {
        printJson({ event: 'web', time: Date.now(), url: server.url, joinUrl: server.joinUrl })
        // Write directly, because print() would wrap the links and the QR code.
        if (!settings.json) output.write(`${describe(server, settings).join('\n')}\n`)
      } else {
        await saveFile(disk, settings.linkFile, `${server.url}\n`, { mode: 0o600 })
        print(`the link of the dashboard is in ${settings.linkFile}`)
      }

      if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve))
      return 0
    } finally {
      await server.close()
    }
  })
}

/** An installed machine has no project file, but the unit names the folder of its application. */
function installedAppOf({ variables: { NODE_PATH = '' } }: ProcessIo): string | undefined {
  return new RegExp(`^${APPS}/([^/]+)/node_modules$`).exec(NODE_PATH)?.[1]
}

function describe({ url, joinUrl, code }: WebServer, { app, lan, alias }: WebSettings): string[] {
  const links = [`the network is at ${url}`, ...(app ? [`your page is at ${joinUrl}`] : [])]
  if (lan && (code === undefined || url.startsWith('http://127.')))
    return [
      ...links,
      'phones cannot reach this address: check the network and --listen. Ctrl-C ends this',
    ]
  if (code === undefined && alias?.every((each) => !each.includes('://')))
    return [...links, 'for a link through your proxy, give --alias its whole URL. Ctrl-C ends this']
  if (code === undefined) {
    const remedy = alias === undefined ? '--lan' : 'an --alias that others can reach'
    return [...links, `only this machine can open it; ${remedy} lets phones in. Ctrl-C ends this`]
  }
  return [...drawCode(code), ...links, 'scan the code with a phone to join. Ctrl-C ends this']
}

/**
 * Draws the QR code with half blocks, two rows per line. Without colours, it assumes a dark
 * terminal.
 */
function drawCode(rows: readonly string[]): string[] {
  return rows.flatMap((row, index) => {
    if (index % 2 === 1) return []
    const cells = Array.from(
      row,
      (top, at) => '█▀▄ '[2 * Number(top) + Number(rows[index + 1]?.[at] ?? 0)],
    )
    return isColoured() ? styled(cells.join(''), '97;40', 0) : cells.join('')
  })
}
