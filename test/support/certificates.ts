/** Certificates that openssl makes for a test. */

import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'

export const NEEDS_OPENSSL = {
  skip: spawnSync('openssl', ['version']).status !== 0 && 'openssl is not installed',
}

/**
 * Writes a certificate that signs itself.
 * @param hosts as in `DNS:box.test,IP:127.0.0.1`.
 * @returns options of serveWeb().
 */
export function makeCertificate(folder: string, name: string, hosts?: string) {
  const cert = join(folder, `${name}.crt`)
  const certKey = join(folder, `${name}.key`)
  const flags = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=${name}`
  const names = hosts === undefined ? [] : ['-addext', `subjectAltName=${hosts}`]
  execFileSync('openssl', [...flags.split(' '), ...names, '-out', cert, '-keyout', certKey], {
    stdio: 'pipe',
  })
  return { cert, certKey }
}
