/**
 * A real mosquitto on loopback, with `mosquitto_sub` and `mosquitto_pub` as the other side. All end
 * with their test.
 */

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import type { Test } from 'tap'
import { Heard } from '../support/heard.ts'
import { freePort } from '../support/nodes.ts'

type Owner = Pick<Test, 'teardown'>

/** Debian keeps it outside the PATH of users. */
const MOSQUITTO = existsSync('/usr/sbin/mosquitto') ? '/usr/sbin/mosquitto' : 'mosquitto'
const run = promisify(execFile)
let clientCount = 0

/** A message as `mosquitto_sub` has printed it. */
export interface Message {
  readonly topic: string
  readonly text: string
  readonly hex: string
  /** Whether the broker had stored it before the subscription. */
  readonly isRetained: boolean
  readonly contentType: string
  readonly correlation: string
}

export interface BrokerOptions {
  /** Further lines of mosquitto.conf. */
  readonly lines?: readonly string[]
  /** Passwords by user. Without them, everybody may connect. */
  readonly users?: Readonly<Record<string, string>>
  /** The text of the `acl_file`. */
  readonly acl?: string
  /** Flags that `mosquitto_sub` and `mosquitto_pub` need. */
  readonly clientFlags?: readonly string[]
}

export class Broker {
  /** The lines that it has logged. */
  readonly log = new Heard<string>()
  port = 0
  readonly #t: Owner
  readonly #options: BrokerOptions
  readonly #folder = mkdtempSync(join(tmpdir(), 'lyre-mosquitto-'))
  #process: ChildProcess | undefined

  constructor(t: Owner, options: BrokerOptions) {
    this.#t = t
    this.#options = options
    t.teardown(async () => {
      await this.kill()
      rmSync(this.#folder, { recursive: true, force: true })
    })
  }

  get url(): string {
    return `mqtt://127.0.0.1:${this.port}`
  }

  /** Starts it without any stored message. It keeps the port of its first start. */
  async start(): Promise<void> {
    const isFirst = this.port === 0
    for (;;) {
      if (isFirst) this.port = await freePort()
      const from = this.log.items.length
      this.#process = spawn(MOSQUITTO, ['-c', await this.#configure()])
      this.#process.on('error', (error) => this.log.add(`Error: ${error.message}`))
      readLines(this.#process, 'stderr', (line) => this.log.add(line))
      const outcome = () => this.log.items.slice(from).find((line) => / running$|Error/.test(line))
      await this.log.until('the start of mosquitto', () => outcome() !== undefined)
      if (outcome()?.endsWith(' running')) return
      if (!isFirst || !outcome()?.includes('already in use')) throw new Error(outcome())
    }
  }

  async kill(): Promise<void> {
    if (this.#process !== undefined) await kill(this.#process)
  }

  /** Runs `mosquitto_pub`, until the broker has confirmed the message. */
  async publish(topic: string, payload: string | Uint8Array, ...flags: string[]): Promise<void> {
    const content = payload.length === 0 ? '-n' : '-s'
    const running = run('mosquitto_pub', [
      ...this.#flags,
      '-q',
      '1',
      '-t',
      topic,
      content,
      ...flags,
    ])
    running.child.stdin?.on('error', () => {}).end(payload)
    await running
  }

  /** Starts `mosquitto_sub`, and waits until the broker has its subscription. */
  async subscribe(filter: string, ...flags: string[]): Promise<Subscriber> {
    const id = `subscriber-${++clientCount}`
    const format = ['-F', '%r\t%C\t%D\t%x\t%t']
    const args = [...this.#flags, '-i', id, '-t', filter, ...format, ...flags]
    const child = spawn('mosquitto_sub', args)
    this.#t.teardown(() => kill(child))
    const subscriber = new Subscriber()
    readLines(child, 'stdout', (line) => subscriber.add(parse(line)))
    await this.subscribed(id, filter)
    return subscriber
  }

  /** Waits until a client whose id ends with `id` has subscribed. */
  subscribed(id: string, filter: string): Promise<void> {
    const fits = (line: string) => [0, 1].some((qos) => line.endsWith(`${id} ${qos} ${filter}`))
    return this.log.until(`a subscription to ${filter}`, () => this.log.items.some(fits))
  }

  /** The stored messages below a filter, by topic. */
  async retained(filter: string): Promise<Record<string, string>> {
    const end = `end/${++clientCount}`
    const subscriber = await this.subscribe(filter, '-t', end)
    await this.publish(end, 'end')
    await subscriber.has(end, 'end')
    const stored = subscriber.items.filter(({ isRetained }) => isRetained)
    return Object.fromEntries(stored.map(({ topic, text }) => [topic, text]))
  }

  get #flags(): string[] {
    const { clientFlags = [] } = this.#options
    return ['-h', '127.0.0.1', '-p', String(this.port), '-V', 'mqttv5', ...clientFlags]
  }

  /** @returns the path of its configuration. */
  async #configure(): Promise<string> {
    const { lines = [], users, acl } = this.#options
    const save = (name: string, text: string) => {
      writeFileSync(join(this.#folder, name), text, { mode: 0o600 })
      return join(this.#folder, name)
    }
    const all = [
      `listener ${this.port} 127.0.0.1`,
      `user ${userInfo().username}`,
      'set_tcp_nodelay true',
      'log_timestamp false',
      ...['error', 'warning', 'notice', 'information', 'subscribe'].map((is) => `log_type ${is}`),
      `allow_anonymous ${users === undefined}`,
      ...lines,
    ]
    if (users !== undefined) {
      const path = save('passwords', '')
      for (const user of Object.entries(users)) await run('mosquitto_passwd', ['-b', path, ...user])
      all.push(`password_file ${path}`)
    }
    if (acl !== undefined) all.push(`acl_file ${save('acl', acl)}`)
    return save('mosquitto.conf', `${all.join('\n')}\n`)
  }
}

/** The messages that one `mosquitto_sub` has printed. */
export class Subscriber extends Heard<Message> {
  /** The payloads of a topic so far. */
  texts(topic: string): string[] {
    return this.items.filter((message) => message.topic === topic).map(({ text }) => text)
  }

  /** Waits until the latest message of a topic has this payload, or any. */
  async has(topic: string, text?: string): Promise<Message> {
    const latest = () => this.items.findLast((message) => message.topic === topic)
    const fits = () => latest() !== undefined && (text === undefined || latest()?.text === text)
    await this.until(`${text ?? 'a message'} on ${topic}`, fits)
    return latest() as Message
  }
}

/** A running broker. */
export async function startBroker(t: Owner, options: BrokerOptions = {}): Promise<Broker> {
  const broker = new Broker(t, options)
  await broker.start()
  return broker
}

/**
 * Creates a CA in a folder, and certificates of it: `NAME.crt` and `NAME.key` for `ca`, `broker`
 * and `client`.
 */
export async function createCertificates(cwd: string): Promise<void> {
  const create = (name: string, ...more: string[]) => {
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes']
    const files = ['-keyout', `${name}.key`, '-out', `${name}.crt`, '-subj', `/CN=${name}`]
    return run('openssl', ['req', '-x509', '-days', '2', ...key, ...files, ...more], { cwd })
  }
  const signed = ['-CA', 'ca.crt', '-CAkey', 'ca.key', '-addext', 'basicConstraints=CA:FALSE']
  await create('ca')
  await create('broker', ...signed, '-addext', 'subjectAltName=IP:127.0.0.1,DNS:broker.test')
  await create('client', ...signed)
}

function parse(line: string): Message {
  const [retained, contentType = '', correlation = '', hex = '', topic = ''] = line.split('\t')
  const text = Buffer.from(hex, 'hex').toString()
  return { topic, text, hex, isRetained: retained === '1', contentType, correlation }
}

function readLines(child: ChildProcess, name: 'stdout' | 'stderr', hear: (line: string) => void) {
  const input = child[name]
  if (input !== null) createInterface({ input }).on('line', hear)
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill('SIGKILL')) await once(child, 'exit')
}
