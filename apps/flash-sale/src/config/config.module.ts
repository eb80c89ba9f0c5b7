import { Global, Module } from '@nestjs/common';
import { ConfigModule as EnvModule } from '@nestjs/config';
import { AppConfig, readConfig } from './app-config.js';
import { parseEnvFile } from './env-file.js';

/** Reads the environment and an optional `.env` file; the environment wins. An invalid value stops the startup. */
@Global()
@Module({
  imports: [EnvModule.forRoot({ parser: parseEnvFile })],
  providers: [{ provide: AppConfig, useFactory: () => readConfig() }],
  exports: [AppConfig],
})
export class ConfigModule {}
