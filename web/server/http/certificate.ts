// The certificate of a server with HTTPS: reads its files, says what is wrong with them, and
// notices when they are renewed.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { isIP } from 'node:net'
import { createSecureContext } from 'node:tls'
import { decodeLeniently } from '../../../src/base/text-encoding.ts'
import { UsageError } from '../../../src/errors.ts'

const CERT = 'cert (--cert)'
const CERT_KEY = 'certKey (--cert-key)'
const PEM_BEGIN = '-----BEGIN'

/** The paths of the files. Without `certKey`, the file of the certificate also has the key. */
export interface CertificateFiles {
  readonly cert: string
  readonly certKey: string | undefined
}

/** The texts of the files. */
export interface Pem {
  readonly cert: string
  readonly key: string
}

/** A certificate with its private key. */
export class Certificate {
  readonly #files: CertificateFiles
  #pem: Pem
  #leaf: X509Certificate
  #renewing: Promise<boolean> | undefined
  #lastWarning = ''

  private constructor(files: CertificateFiles, pem: Pem) {
    this.#files = files
    this.#pem = pem
    this.#leaf = checkPem(files, pem)
    this.#warnIfExpired()
  }

  /** @throws UsageError if the files cannot be read, or cannot serve browsers. */
  static async read(files: CertificateFiles): Promise<Certificate> {
    return new Certificate(files, await readPem(files))
  }

  get pem(): Pem {
    return this.#pem
  }

  /** Its host names, and then its addresses. Wildcards are left out. */
  get names(): string[] {
    const names = namesOf(this.#leaf).filter((name) => !name.includes('*'))
    return [...names.filter((name) => !isIP(name)), ...names.filter((name) => isIP(name))]
  }

  /** @param host a name or an address as it stands in a URL. */
  covers(host: string): boolean {
    const plain = host.replace(/^\[|\]$/g, '')
    return Boolean(isIP(plain) ? this.#leaf.checkIP(plain) : this.#leaf.checkHost(plain))
  }

  /**
   * Reads the files again. Unusable ones change nothing, because a renewal writes one after the
   * other.
   * @returns whether `pem` is new.
   */
  renew(): Promise<boolean> {
    this.#renewing ??= this.#renew().finally(() => {
      this.#renewing = undefined
    })
    return this.#renewing
  }

  async #renew(): Promise<boolean> {
    try {
      const pem = await readPem(this.#files)
      const isNew = pem.cert !== this.#pem.cert || pem.key !== this.#pem.key
      if (isNew) {
        this.#leaf = checkPem(this.#files, pem)
        this.#pem = pem
        this.#lastWarning = ''
      }
      this.#warnIfExpired()
      return isNew
    } catch (error) {
      this.#warn(`the page keeps its earlier certificate, because ${(error as Error).message}`)
      return false
    }
  }

  /** Only warns, because the clock of this machine may be wrong, and a renewal may follow. */
  #warnIfExpired(): void {
    const { validTo } = this.#leaf
    if (Date.parse(validTo) < Date.now())
      this.#warn(`the certificate in ${this.#files.cert} expired on ${validTo}: renew it`)
  }

  #warn(text: string): void {
    if (text !== this.#lastWarning) process.emitWarning(text, 'LyreWarning')
    this.#lastWarning = text
  }
}

async function readPem({ cert, certKey }: CertificateFiles): Promise<Pem> {
  const text = await readText(CERT, cert)
  return { cert: text, key: certKey === undefined ? text : await readText(CERT_KEY, certKey) }
}

async function readText(option: string, path: string): Promise<string> {
  if (path.includes(PEM_BEGIN) || path.includes('\n'))
    throw new UsageError(`${option} has to be the path of a file, not its text`)
  try {
    return decodeLeniently(await readFile(path))
  } catch (error) {
    // Omit the path from the message, because the user may have passed an encoded private key
    // instead of a path.
    const { code } = error as NodeJS.ErrnoException
    const advice = code === 'EACCES' ? 'let this user read it' : 'check its path'
    throw new UsageError(`the file of ${option} cannot be read (${code}): ${advice}`)
  }
}

/**
 * @returns the first certificate of the chain.
 * @throws UsageError
 */
function checkPem({ cert, certKey }: CertificateFiles, pem: Pem): X509Certificate {
  const leaf = parseLeaf(pem.cert)
  if (leaf === undefined) {
    throw new UsageError(
      parseLeaf(pem.key) === undefined
        ? `${cert} has no certificate as PEM: give ${CERT} a file with BEGIN CERTIFICATE, saved as UTF-8`
        : `the files of ${CERT} and ${CERT_KEY} are swapped: exchange them`,
    )
  }

  if (!leaf.checkPrivateKey(parseKey(certKey ?? cert, pem.key))) {
    throw new UsageError(
      `the key in ${certKey ?? cert} does not belong to the first certificate in ${cert}: use files that were made together`,
    )
  }
  if (namesOf(leaf).length === 0) {
    throw new UsageError(
      `the certificate in ${cert} names no host, so browsers refuse it: make one with a subjectAltName`,
    )
  }

  try {
    createSecureContext(pem)
  } catch (cause) {
    throw new UsageError(`TLS cannot use ${cert}: ${(cause as Error).message}`, { cause })
  }
  return leaf
}

function parseLeaf(text: string): X509Certificate | undefined {
  try {
    return new X509Certificate(text)
  } catch {
    return undefined
  }
}

function parseKey(path: string, text: string): KeyObject {
  if (/BEGIN ENCRYPTED|Proc-Type:.*ENCRYPTED/.test(text)) {
    throw new UsageError(
      `the key in ${path} has a passphrase: write a copy without one by openssl pkey -in ${path} -out plain.pem`,
    )
  }
  try {
    return createPrivateKey(text)
  } catch {
    throw new UsageError(
      `${path} has no private key as PEM: give ${CERT_KEY} a file with BEGIN PRIVATE KEY, saved as UTF-8`,
    )
  }
}

function namesOf({ subjectAltName = '' }: X509Certificate): string[] {
  const entries = subjectAltName.matchAll(/(?:^|, )(?:DNS|IP Address):([\w.:*-]+)/g)
  return Array.from(entries, ([, name]) => name as string)
}
