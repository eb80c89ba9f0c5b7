import { Global, Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { AppConfig } from '../config/app-config.js';
import { migrations } from './migrations/index.js';
import { Migrator } from './migrator.js';

/** Global, because Nest initialises global modules first: the tables exist before another module uses them. */
@Global()
@Module({
  imports: [
    TypeOrmModule.forRootAsync({
      inject: [AppConfig],
      useFactory: ({ DATABASE_URL }: AppConfig) => ({
        type: 'mysql',
        url: DATABASE_URL,
        // Nodes may be in several time zones.
        timezone: 'Z',
        autoLoadEntities: true,
        migrations,
      }),
    }),
  ],
  providers: [Migrator],
})
export class DatabaseModule {}
