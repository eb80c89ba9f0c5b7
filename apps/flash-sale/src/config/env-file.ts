import { getDefaultParser } from '@nestjs/config';

/** A variable in UTF-8. With a colon it must begin a line, because Chinese in UTF-16 has bytes such as `USMO:`. */
const UTF8_LINE = /[A-Z_]{4} *=|(^..|\n.?) *(export )?[A-Z_]{4,} *:/;

/** Parses a `.env` file in UTF-8, or in UTF-16 with a byte order mark, which is what Windows PowerShell writes. */
export function parseEnvFile(bytes: Buffer): Record<string, string> {
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)];
  const text = new TextDecoder(encoding).decode(bytes);
  // Each shell's `>>` appends in its own encoding, whatever the file has. The parser would skip those lines silently.
  if (text.includes('\0') || (encoding && UTF8_LINE.test(bytes.toString('latin1'))))
    throw new Error('Wrong configuration: .env has an unknown or mixed encoding. Save it as UTF-8');
  return getDefaultParser()(Buffer.from(text));
}
