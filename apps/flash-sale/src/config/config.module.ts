import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { Global, Logger, Module } from '@nestjs/common';
import { ConfigModule as EnvModule, getDefaultParser } from '@nestjs/config';
import { AppConfig, readConfig } from './app-config.js';
import { withoutPassword } from './without-password.js';

/** Reads UTF-8, unless a byte order mark says otherwise: Windows PowerShell writes UTF-16. */
export function parseEnvFile(bytes: Buffer): Record<string, string> {
  return getDefaultParser()(Buffer.from(legacyHookDecode(bytes)));
}

/** Names the servers before anything connects to them, because the variables may be left over from another project. */
function readAndLogConfig(): AppConfig {
  const config = readConfig();
  for (const name of ['REDIS_URL', 'DATABASE_URL'] as const)
    Logger.log(`${name} is ${withoutPassword(config[name])}`, 'FlashSale');
  return config;
}

/** Reads the environment and an optional `.env` file; the environment wins. An invalid value stops the startup. */
@Global()
@Module({
  imports: [EnvModule.forRoot({ parser: parseEnvFile })],
  providers: [{ provide: AppConfig, useFactory: readAndLogConfig }],
  exports: [AppConfig],
})
export class ConfigModule {}
