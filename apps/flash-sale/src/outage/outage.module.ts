import { Global, Module } from '@nestjs/common';
import { ServerWatch } from './server-watch.js';

/** Every module whose routes use `@Needs` depends on this one. */
@Global()
@Module({ providers: [ServerWatch], exports: [ServerWatch] })
export class OutageModule {}
