import { Global, Logger, Module } from '@nestjs/common';
import { ConfigModule as EnvModule } from '@nestjs/config';
import { AppConfig, readConfig } from './app-config.js';
import { parseEnvFile } from './env-file.js';
import { withoutPassword } from './without-password.js';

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
