// What the view Operate and its server exchange.

/** A ticket follows this path. It is relative to the page. */
export const DOWNLOAD_PATH = 'lyre/download/'
