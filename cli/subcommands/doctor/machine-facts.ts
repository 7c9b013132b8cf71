// `lyre doctor` gathers facts about the machine from its files and tools. It needs no root and
// changes nothing. A test gives it another machine. diagnosis.ts turns the facts into findings.

import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { release } from 'node:os'

/** Access to a machine. */
export interface Machine {
  readonly platform: NodeJS.Platform
  /** The release of its kernel, as `uname -r` prints it. */
  readonly release: string
  readonly variables: Readonly<Record<string, string | undefined>>
  /** Milliseconds since the epoch. */
  now(): number
  /** The text of a file, or undefined if it cannot be read. */
  read(path: string): string | undefined
  /** The names in a folder. A missing folder is empty. */
  list(path: string): readonly string[]
  /** The output of a tool, or undefined if it is missing, fails or takes too long. */
  run(tool: string, args: readonly string[]): Promise<string | undefined>
}

/** An active packet filter, and those of its rules that drop packets. */
export interface Firewall {
  readonly kind:
    | 'ufw'
    | 'firewalld'
    | 'iptables'
    | 'ip6tables'
    | 'nftables'
    | 'macOS'
    | 'Windows Firewall'
  readonly rules: readonly string[]
}

/** A WiFi interface, and whether its radio sleeps to save power. Null if unknown. */
export interface Wireless {
  readonly name: string
  readonly powerSave: boolean | null
}

/** The facts about a machine. */
export interface Facts {
  readonly platform: NodeJS.Platform
  /** The version of the Windows Subsystem for Linux. */
  readonly wsl: 1 | 2 | null
  /** The kind of container. */
  readonly container: string | null
  readonly firewalls: readonly Firewall[]
  readonly wireless: readonly Wireless[]
  /** Interfaces of real hardware, and their state, such as `up` or `down`. */
  readonly hardware: readonly { readonly name: string; readonly state: string }[]
  /** The limit for open files and sockets of the process. */
  readonly openFilesMax: number | null
  /** The year of the system clock. */
  readonly year: number
}

/** A tool that runs longer than this is assumed to hang, and is stopped. */
const TOOL_TIMEOUT_MS = 3_000
const TOOL_BYTES_MAX = 1_048_576
/** Folders with tools that may be missing in the PATH of a user other than root. */
const TOOL_PATH = ':/usr/sbin:/sbin:/usr/local/sbin'
const INTERFACES = '/sys/class/net'

/** The machine that this process runs on. */
export const systemMachine: Machine = {
  platform: process.platform,
  release: release(),
  variables: process.env,
  now: Date.now,
  read(path) {
    try {
      return readFileSync(path, 'utf8')
    } catch {
      return undefined
    }
  },
  list(path) {
    try {
      return readdirSync(path)
    } catch {
      return []
    }
  },
  run(tool, args) {
    const { PATH = '' } = process.env
    const more = process.platform === 'win32' ? {} : { LC_ALL: 'C', PATH: PATH + TOOL_PATH }
    const env = { ...process.env, ...more }
    const limits = { timeout: TOOL_TIMEOUT_MS, maxBuffer: TOOL_BYTES_MAX }
    return new Promise((resolve) => {
      execFile(tool, [...args], { env, ...limits }, (error, stdout) =>
        resolve(error === null ? stdout : undefined),
      )
    })
  },
}

/** Gathers all facts. It takes as long as the slowest tool. */
export async function gatherFacts(machine: Machine): Promise<Facts> {
  const [firewalls, wireless] = await Promise.all([firewallsOf(machine), wirelessOf(machine)])
  return {
    platform: machine.platform,
    wsl: wslOf(machine),
    container: containerOf(machine),
    firewalls,
    wireless,
    hardware: hardwareOf(machine),
    openFilesMax: openFilesOf(machine),
    year: new Date(machine.now()).getUTCFullYear(),
  }
}

/** The process that is bound to a UDP port, or undefined if it cannot be found. */
export async function portOwnerOf(machine: Machine, port: number): Promise<string | undefined> {
  if (machine.platform === 'win32') {
    const table = (await machine.run('netstat', ['-ano', '-p', 'UDP'])) ?? ''
    const [, pid] = new RegExp(`^ *UDP +\\S+:${port} +\\S+ +(\\d+)`, 'm').exec(table) ?? []
    return pid && `process ${pid}`
  }
  if (machine.platform === 'darwin') {
    const fields = (await machine.run('lsof', ['-nP', `-iUDP:${port}`, '-Fpc'])) ?? ''
    const [, pid, name] = /^p(\d+)\nc(.*)/m.exec(fields) ?? []
    return pid && `${name}, process ${pid}`
  }
  const table = await machine.run('ss', ['-H', '-ulpn', `sport = :${port}`])
  const [, name, pid] = /users:\(\("([^"]+)",pid=(\d+)/.exec(table ?? '') ?? []
  if (name !== undefined) return `${name}, process ${pid}`
  // Without the output of `ss`, fall back to /proc/net/udp, which only names the user.
  const hex = port.toString(16).toUpperCase().padStart(4, '0')
  const line = machine.read('/proc/net/udp')?.match(new RegExp(`: [0-9A-F]{8}:${hex} .*`))?.[0]
  const [user] = line?.split(/\s+/).slice(7) ?? []
  return user === undefined ? undefined : `a process of user ${user}`
}

function wslOf({ platform, release, read }: Machine): 1 | 2 | null {
  const version = `${release} ${read('/proc/version') ?? ''}`
  if (platform !== 'linux' || !/microsoft/i.test(version)) return null
  return /wsl2|microsoft-standard/i.test(version) ? 2 : 1
}

function containerOf({ platform, read, variables }: Machine): string | null {
  if (platform !== 'linux') return null
  const { KUBERNETES_SERVICE_HOST } = variables
  if (KUBERNETES_SERVICE_HOST !== undefined) return 'Kubernetes'
  if (read('/.dockerenv') !== undefined) return 'Docker'
  if (read('/run/.containerenv') !== undefined) return 'Podman'
  const [, named] =
    /^(lxc|systemd-nspawn|oci|docker|podman)/.exec(read('/run/systemd/container') ?? '') ?? []
  const [, group] =
    /[/:](docker|lxc|kubepods|containerd)\b/.exec(read('/proc/1/cgroup') ?? '') ?? []
  return named ?? group ?? null
}

async function firewallsOf(machine: Machine): Promise<Firewall[]> {
  const { platform, read, run } = machine
  if (platform === 'darwin') {
    const tool = '/usr/libexec/ApplicationFirewall/socketfilterfw'
    const state = await run(tool, ['--getglobalstate'])
    return /enabled/i.test(state ?? '') ? [{ kind: 'macOS', rules: [] }] : []
  }

  if (platform === 'win32') return windowsFirewallOf(machine)
  if (platform !== 'linux') return []

  const [state, ports, tables, tables6, ruleset] = await Promise.all([
    run('firewall-cmd', ['--state']),
    run('firewall-cmd', ['--list-ports']),
    run('iptables', ['-S']),
    run('ip6tables', ['-S']),
    run('nft', ['list', 'ruleset']),
  ])

  const found: Firewall[] = []
  if (/^ENABLED=yes/m.test(read('/etc/ufw/ufw.conf') ?? '')) found.push({ kind: 'ufw', rules: [] })
  if (state?.trim() === 'running') {
    const open = ports?.trim() || 'none'
    found.push({ kind: 'firewalld', rules: [`open ports: ${open}`] })
  }
  // ufw and firewalld generate iptables or nftables rules, so listing those would add nothing.
  if (found.length > 0) return found

  const dropping = (tables ?? '').split('\n').filter(isDropping)
  const dropping6 = (tables6 ?? '').split('\n').filter(isDropping)
  if (dropping.length > 0) found.push({ kind: 'iptables', rules: dropping })
  if (dropping6.length > 0) found.push({ kind: 'ip6tables', rules: dropping6 })
  if (found.length > 0) return found

  const rules = droppingRules(ruleset ?? '')
  return rules.length > 0 ? [{ kind: 'nftables', rules }] : []
}

/** Reads the firewall state from the registry, because the output of netsh is localized. */
async function windowsFirewallOf({ run }: Machine): Promise<Firewall[]> {
  const policy =
    'HKLM\\SYSTEM\\CurrentControlSet\\Services\\SharedAccess\\Parameters\\FirewallPolicy'
  const values = (await run('reg', ['query', policy, '/s', '/v', 'EnableFirewall'])) ?? ''
  const active = values.matchAll(
    /(Domain|Standard|Public)Profile\s+EnableFirewall\s+REG_DWORD\s+0x1\b/g,
  )
  const rules = [...active].map(
    ([, name = '']) => `${name.replace('Standard', 'Private').toLowerCase()} networks`,
  )
  return rules.length > 0 ? [{ kind: 'Windows Firewall', rules }] : []
}

/** Whether a line of `iptables -S` or `ip6tables -S` drops packets to or from this machine. */
function isDropping(line: string): boolean {
  if (/^-P (INPUT|OUTPUT) DROP$/.test(line)) return true
  return /^-A /.test(line) && / -j (DROP|REJECT)\b/.test(line) && !/^-A (FORWARD|DOCKER)/.test(line)
}

/** The rules of `nft list ruleset` that drop packets to or from this machine. */
function droppingRules(ruleset: string): string[] {
  const rules: string[] = []
  let isOurs = false
  for (const line of ruleset.split('\n').map((each) => each.trim())) {
    const [, hook, policy] = /hook (\w+) .*policy (\w+);/.exec(line) ?? []
    if (/^chain /.test(line)) isOurs = !/forward|docker/i.test(line)
    if (hook !== undefined) isOurs = hook === 'input' || hook === 'output'
    if (isOurs && policy === 'drop') rules.push(`${hook}: policy drop`)
    else if (isOurs && hook === undefined && /\b(drop|reject)\b/.test(line)) rules.push(line)
  }
  return rules
}

async function wirelessOf(machine: Machine): Promise<Wireless[]> {
  const { read, list, run } = machine
  const table = read('/proc/net/wireless') ?? ''
  const listed = [...table.matchAll(/^\s*([^\s:|]+):/gm)].map(([, name = '']) => name)
  const seen = list(INTERFACES).filter((name) => list(`${INTERFACES}/${name}/phy80211`).length > 0)
  const names = [...new Set([...listed, ...seen])]
  return Promise.all(
    names.map(async (name) => {
      const output = await run('iw', ['dev', name, 'get', 'power_save'])
      const [, state] = /power save: (on|off)/i.exec(output ?? '') ?? []
      return { name, powerSave: state === undefined ? null : state === 'on' }
    }),
  )
}

/** Whether an interface of that name exists, with or without an address. */
export function hasInterface({ list }: Machine, name: string): boolean {
  return list(INTERFACES).includes(name)
}

function hardwareOf({ read, list }: Machine): Facts['hardware'] {
  return list(INTERFACES)
    .filter((name) => list(`${INTERFACES}/${name}/device`).length > 0)
    .map((name) => ({ name, state: read(`${INTERFACES}/${name}/operstate`)?.trim() ?? 'unknown' }))
}

function openFilesOf({ read }: Machine): number | null {
  const [, soft] = /^Max open files\s+(\d+|unlimited)/m.exec(read('/proc/self/limits') ?? '') ?? []
  if (soft === undefined) return null
  return soft === 'unlimited' ? Number.POSITIVE_INFINITY : Number(soft)
}
