/**
 * The starter's project on two machines, which are folders with the tests' stand-ins for ssh and
 * systemd. The machine `a` runs the sensor and its updater, in a site of six nodes.
 */

import { execFile, execFileSync, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import fs from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { transformSync } from 'esbuild'
import { ROOT } from './paths.ts'

const STAND_INS = join(ROOT, 'test/fixtures/install')
const FILLER_FILE_BYTES = 20_000
const FILLER_FILES_OF_FOLDER = 20

/** What a site is made of. */
export interface SiteOptions {
  /** A new folder on a disk. */
  readonly folder: string
  /** A built checkout of Lyre. */
  readonly checkout: string
  readonly beaconPort: number
  /** The size of a further package. */
  readonly fillerBytes: number
}

export class Site {
  readonly #options: SiteOptions
  readonly #network: Readonly<Record<string, string>>
  /** The folders `/run` of its machines. */
  readonly #mounts: string[] = []
  #deployCount = 0

  constructor(options: SiteOptions) {
    this.#options = options
    this.#network = { LYRE_INTERFACE: '127.0.0.1', LYRE_PORT: String(options.beaconPort) }
  }

  /** The processes of the machine `a`. */
  get pids(): number[] {
    const units = ['site@sensor', 'site-updates']
    return units.map((unit) => Number(this.#read(`a/run/${unit}.service.pid`)))
  }

  async install(): Promise<void> {
    this.#writeProject()
    for (const name of ['a', 'b']) this.#addMachine(name)
    await this.#lyre('devices', 'init')
    await this.#lyre('install', '--yes')
  }

  /** Kills its programs, so that its folder can be removed. */
  end(): void {
    for (const folder of this.#mounts) {
      const files = fs.readdirSync(folder).filter((name) => name.endsWith('.pid'))
      const pids = files.map((name) => fs.readFileSync(join(folder, name), 'utf8'))
      spawnSync('kill', ['-KILL', ...pids])
      execFileSync('umount', ['--lazy', folder])
    }
  }

  /** Gives all files of the packages new dates, as `npm ci` does. */
  touchPackages(): void {
    const folder = this.#at('site/node_modules')
    const now = new Date()
    for (const name of fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }))
      fs.utimesSync(join(folder, name), now, now)
  }

  /** @throws Error unless the sensor runs the new line afterwards. */
  async deployOneLine(): Promise<void> {
    const mark = `deploy ${++this.#deployCount}`
    fs.appendFileSync(this.#at('site/dist/sensor.js'), `console.log('${mark}')\n`)
    await this.#lyre('deploy')
    if (!this.#read('a/run/site@sensor.service.log').includes(mark))
      throw new Error('the deploy has not arrived')
  }

  #writeProject(): void {
    for (const name of ['sensor', 'heater', 'shared']) {
      const source = fs.readFileSync(join(ROOT, `examples/starter/src/${name}.ts`))
      const { code } = transformSync(source, { loader: 'ts' })
      this.#write(`site/dist/${name}.js`, code.replace('shared.ts', 'shared.js'))
    }

    const project = {
      name: 'site',
      app: 'dist',
      probation: '1s',
      env: this.#network,
      programs: {
        sensor: { run: 'sensor.js', may: { set: ['temperature'] } },
        heater: { run: 'heater.js', may: { serve: ['heater'], set: ['enabled', 'heating'] } },
        web: { lyre: 'web --lan --in-the-clear' },
      },
      machines: {
        a: { ssh: 'a', programs: ['sensor'] },
        b: { ssh: 'b', programs: ['heater', 'sensor', 'web'] },
      },
      roles: { everyone: {}, tab: { call: ['heater.enable'], write: ['settings/target'] } },
    }
    this.#write('site/lyre.jsonc', JSON.stringify(project))

    const dependencies = { lyre: '*', zod: '*', filler: '*' }
    this.#write('site/package.json', JSON.stringify({ name: 'site', type: 'module', dependencies }))
    this.#addLyre()
    this.#addPackage('zod')
    this.#addFiller()
  }

  #addLyre(): void {
    const { checkout } = this.#options
    const args = ['pack', '--dry-run', '--json', '--ignore-scripts']
    const [{ files }] = JSON.parse(execFileSync('npm', args, { cwd: checkout, encoding: 'utf8' }))
    for (const { path } of files)
      fs.cpSync(join(checkout, path), this.#at(`site/node_modules/lyre/${path}`))
    this.#addDependenciesOf('lyre')
  }

  #addPackage(name: string): void {
    const path = `node_modules/${name}`
    fs.cpSync(join(this.#options.checkout, path), this.#at(`site/${path}`), { recursive: true })
    this.#addDependenciesOf(name)
  }

  #addDependenciesOf(name: string): void {
    const { dependencies = {} } = JSON.parse(this.#read(`site/node_modules/${name}/package.json`))
    for (const dependency of Object.keys(dependencies)) this.#addPackage(dependency)
  }

  #addFiller(): void {
    const folder = 'site/node_modules/filler'
    this.#write(`${folder}/package.json`, '{ "name": "filler", "version": "1.0.0" }')
    for (let index = 0; index < this.#options.fillerBytes / FILLER_FILE_BYTES; index++) {
      const path = `${folder}/${Math.floor(index / FILLER_FILES_OF_FOLDER)}/${index}.txt`
      this.#write(path, randomBytes(FILLER_FILE_BYTES))
    }
  }

  #addMachine(name: string): void {
    for (const folder of ['usr', 'proc', 'dev', 'tmp', 'run', 'opt', 'var/lib'])
      fs.mkdirSync(this.#at(`${name}/${folder}`), { recursive: true })
    for (const link of ['bin', 'lib', 'lib64'])
      fs.symlinkSync(`usr/${link}`, this.#at(`${name}/${link}`))
    // Heartbeats go there, and a real machine keeps it in memory too.
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'mode=755', 'run', this.#at(`${name}/run`)])
    this.#mounts.push(this.#at(`${name}/run`))

    this.#write(`${name}/home/owner/.nvm/versions/node/v20/bin/node`, '')
    this.#write(`${name}/etc/hostname`, name)
    this.#write(`${name}/etc/passwd`, 'root:x:0:0::/root:/bin/sh\n')
    this.#write(`${name}/etc/group`, 'root:x:0:\n')
    for (const command of ['systemctl', 'journalctl', 'sudo'])
      fs.cpSync(join(STAND_INS, command), this.#at(`${name}/local/bin/${command}`))
  }

  async #lyre(...args: readonly string[]): Promise<void> {
    const { folder, checkout } = this.#options
    const { PATH } = process.env
    const env = {
      ...this.#network,
      PATH: `${STAND_INS}:${PATH}`,
      HOME: folder,
      MACHINES: folder,
      NODE: process.execPath,
    }
    const main = join(checkout, 'dist/src/cli/main.js')
    await promisify(execFile)(process.execPath, [main, ...args], { cwd: this.#at('site'), env })
  }

  #at(name: string): string {
    return join(this.#options.folder, name)
  }

  #read(name: string): string {
    return fs.readFileSync(this.#at(name), 'utf8')
  }

  #write(name: string, content: string | Uint8Array): void {
    fs.mkdirSync(dirname(this.#at(name)), { recursive: true })
    fs.writeFileSync(this.#at(name), content)
  }
}
