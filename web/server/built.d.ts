// tools/build-web.mjs writes this module. The page is in a module, so that bundlers take it along.

declare module '#built' {
  /** The files of the page, by path. */
  export const FILES: Readonly<Record<string, string>>
  /** The rows of a QR code. True is dark. */
  export function encodeQr(text: string, options: { border: number }): { data: boolean[][] }
}
