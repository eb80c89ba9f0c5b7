import { ForbiddenException, Injectable, UseInterceptors, type NestInterceptor } from '@nestjs/common';
import { AbstractGraphQLDriver, Mutation, Query, Resolver, type GqlModuleOptions } from '@nestjs/graphql';
import { graphql } from 'graphql';
import { map, of, type Observable } from 'rxjs';

/** Serves the schema on Express and on Fastify alike. */
@Injectable()
export class PlainDriver extends AbstractGraphQLDriver {
  async start({ schema }: GqlModuleOptions): Promise<void> {
    const { httpAdapter } = this.httpAdapterHost;
    httpAdapter.post('/graphql', async (request: { body: { query: string } }, reply: unknown) => {
      const result = schema && (await graphql({ schema, source: request.body.query, contextValue: {} }));
      httpAdapter.reply(reply, result, 200);
    });
  }

  async stop(): Promise<void> {}
}

const emitsPromise: NestInterceptor = {
  intercept: (_, next) => next.handle().pipe(map(async (data: unknown) => data)),
};

export const OPERATIONS = ['{ plain promised }', '{ observed }', '{ intercepted }', '{ refused }', 'mutation { fail }'];

@Resolver()
export class Fields {
  @Query(() => String)
  plain(): string {
    return 'plain';
  }

  @Query(() => String)
  async promised(): Promise<string> {
    return 'promised';
  }

  @Query(() => String)
  observed(): Observable<string> {
    return of('first', 'last');
  }

  @Query(() => String)
  @UseInterceptors(emitsPromise)
  intercepted(): string {
    return 'intercepted';
  }

  @Query(() => String)
  refused(): string {
    throw new ForbiddenException();
  }

  @Mutation(() => String)
  async fail(): Promise<string> {
    throw new Error('failed');
  }
}
